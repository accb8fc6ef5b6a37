#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>

#include "bus/kit/feed.h"
#include "bus/kit/requests.h"
#include "cli/command/session.h"
#include "cli/history/arguments.h"
#include "cli/objects/resources.h"
#include "schemas/bus/event_generated.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/inquiry/event_text.h"
#include "services/history/inquiry/fields.h"
#include "services/history/replay/lane_source.h"

namespace kubus::cli::verb_audit {
namespace {

namespace json = boost::json;

constexpr int64_t kNanosPerMicro = 1'000;

void declare(Options* options) {
  options->text("since", "POINT", "Start at this revision, time or age", "-1h");
  options->text("user", "NAME", "Only this user or component");
  options->flag("refused", "Only refused requests");
  options->flag("allowed", "Only allowed requests");
  options->text("kind", "KIND", "Only this kind, as in pods");
  options->text("name", "NAME", "Only objects of this name");
  options->text("namespace,n", "NAME", "Only this namespace");
  options->flag("diff", "Show the changed values");
  options->text("output,o", "FORMAT", "line or json (an object per line)", "line");
}

std::string shown_time(int64_t ns) {
  return codec::format_micro_time(ns / kNanosPerMicro);
}

struct Filter {
  std::string user, kind, ns, name;
  bool refused = true, allowed = true, diff = false, json = false;

  // `t`: an event or a refusal.
  template <class T>
  bool matches(const T& t) const {
    auto is = [](const std::string& expected, const flatbuffers::String* s) {
      return expected.empty() || string_of(s) == expected;
    };
    bool who = user.empty() || is(user, t.user()) || is(user, t.actor());
    return who && is(kind, t.resource()) && is(ns, t.namespace_()) && is(name, t.name());
  }
};

Result<Filter> filter_of(const Invocation& call) {
  const auto& o = call.options;
  Filter w;
  w.user = o.text("user");
  w.ns = o.text("namespace");
  w.name = o.text("name");
  w.diff = o.flag("diff");
  if (o.flag("refused") != o.flag("allowed")) {
    w.refused = o.flag("refused");
    w.allowed = o.flag("allowed");
  }
  std::string output = o.text("output");
  if (output != "line" && output != "json")
    return Error(Code::kBadRequest, "-o must be line or json");
  w.json = output == "json";
  if (std::string kind = o.text("kind"); !kind.empty()) {
    auto known = kind_named(kind, kinds_for(call, kind));
    if (!known) return known.error();
    w.kind = (*known)->resource;
  }
  return w;
}

class AuditLog {
 public:
  AuditLog(Session& session, const Filter& filter) : session_(session), filter_(filter) {}

  Status print(const Point& since) {
    if (Status s = read_refusals(since); !s) return s;
    auto after = start_of(since);
    if (!after) return after.error();
    if (Status s = read_events(*after); !s) return s;
    print_refusals(INT64_MAX);
    if (dropped_ > 0 && filter_.refused)
      std::fprintf(stderr, "%llu older refusals were dropped\n",
                   static_cast<unsigned long long>(dropped_));
    return {};
  }

 private:
  static std::string who(const flatbuffers::String* actor, const flatbuffers::String* user,
                         const flatbuffers::String* source) {
    std::string out = string_of(user).empty() ? string_of(actor) : string_of(user);
    if (!string_of(source).empty()) out += " from " + string_of(source);
    return out;
  }
  template <class T>
  static std::string target(const T& t) {
    std::string out = string_of(t.resource());
    if (!string_of(t.group()).empty()) out += "." + string_of(t.group());
    for (const auto* part : {t.namespace_(), t.name()}) {
      if (!string_of(part).empty()) out += "/" + string_of(part);
    }
    return string_of(t.subresource()).empty() ? out : out + " (" + string_of(t.subresource()) + ")";
  }
  template <class T>
  static json::object who_and_what(const T& t, bool allowed, const std::string& verb) {
    json::object o{{"time", shown_time(t.time())},
                   {"decision", allowed ? "allowed" : "refused"},
                   {"verb", verb},
                   {"actor", string_of(t.actor())}};
    auto add = [&](const char* key, const flatbuffers::String* s) {
      if (!string_of(s).empty()) o[key] = string_of(s);
    };
    add("user", t.user());
    add("source", t.source());
    add("request", t.request_id());
    add("group", t.group());
    add("resource", t.resource());
    add("namespace", t.namespace_());
    add("name", t.name());
    add("subresource", t.subresource());
    return o;
  }

  Status read_refusals(const Point& since) {
    for (uint64_t after = 0;;) {
      wire::RequestT request;
      auto op = std::make_unique<wire::OperationT>();
      op->verb = wire::Verb::Audit;
      op->after = after;
      request.operations.push_back(std::move(op));
      auto answer = session_.call(std::move(request));
      if (!answer) return answer.error();
      const auto* page = answer->outcome().refusals();
      dropped_ = answer->outcome().count();
      for (size_t i = 0; page && i < page->size(); ++i) {
        const wire::Refusal& r = *page->Get(i);
        after = r.sequence();
        bool allowed = string_of(r.reason()).empty();
        if (!(allowed ? filter_.allowed : filter_.refused) || !filter_.matches(r)) continue;
        if (r.last_time() < since.time_ns) continue;
        refusals_.emplace_back();
        r.UnPackTo(&refusals_.back());
      }
      if (!page || page->size() == 0) break;
    }
    std::stable_sort(refusals_.begin(), refusals_.end(),
                     [](const auto& a, const auto& b) { return a.time < b.time; });
    return {};
  }

  void print_refusals(int64_t until) {
    for (; next_ < refusals_.size() && refusals_[next_].time <= until; ++next_) {
      flatbuffers::FlatBufferBuilder b;
      b.Finish(wire::CreateRefusal(b, &refusals_[next_]));
      print_one(*flatbuffers::GetRoot<wire::Refusal>(b.GetBufferPointer()));
    }
  }

  void print_one(const wire::Refusal& r) {
    bool allowed = string_of(r.reason()).empty();
    std::string verb(wire::name_of(r.verb()));
    if (filter_.json) {
      json::object o = who_and_what(r, allowed, verb);
      if (!allowed) o["reason"] = string_of(r.reason());
      if (!string_of(r.message()).empty()) o["message"] = string_of(r.message());
      o["count"] = r.count();
      if (r.count() > 1) o["last"] = shown_time(r.last_time());
      return void(std::printf("%s\n", json::serialize(o).c_str()));
    }
    std::string line = shown_time(r.time()) + (allowed ? "  allowed  " : "  refused  ") +
                       who(r.actor(), r.user(), r.source()) + "  " + verb + " " + target(r);
    if (!allowed) line += "  " + string_of(r.reason());
    if (!string_of(r.message()).empty()) line += ": " + string_of(r.message());
    if (r.count() > 1)
      line += " (" + std::to_string(r.count()) + " times until " + shown_time(r.last_time()) + ")";
    std::printf("%s\n", printable(line).c_str());
  }

  // ---- allowed requests ----

  // Returns the revision after which to read.
  Result<uint64_t> start_of(const Point& since) {
    if (since.revision > 0) return since.revision - 1;
    auto found = revision_of(session_, since);
    if (found) return found->value();
    if (found.error().code != Code::kExpired) return found.error();
    auto range = history_range(session_);
    if (!range) return range.error();
    return range->oldest.value();
  }

  Status read_events(uint64_t after) {
    if (!filter_.allowed) return {};
    while (true) {
      auto answer = session_.call(replay::history_request({}, Revision(after)));
      if (!answer) return answer.error();
      const auto* events = answer->outcome().events();
      if (!events || events->size() == 0) return {};
      for (const auto* item : *events) {
        const auto* bytes = item->bytes();
        auto event = kit::EventView::from(answer->payload().part({bytes->data(), bytes->size()}),
                                          session_.client().kinds());
        if (!event) return Error(Code::kInternal, "the store sent a malformed event");
        after = event->revision().value();
        if (!filter_.matches(event->event())) continue;
        print_refusals((*event)->time());
        print_one(*event);
      }
    }
  }

  void print_one(const kit::EventView& event) {
    const wire::Event& e = event.event();
    std::string verb = to_lower(wire::EnumNameEventType(e.type())), changed;
    json::array paths;
    for (size_t i = 0; e.changed() && i < e.changed()->size(); ++i) {
      changed += (i ? ", " : "") + e.changed()->Get(static_cast<unsigned>(i))->str();
      paths.emplace_back(e.changed()->Get(static_cast<unsigned>(i))->str());
    }
    std::string diff = filter_.diff ? diff_of(event) : "";
    if (filter_.json) {
      json::object o = who_and_what(e, true, verb);
      o["revision"] = e.revision();
      if (!paths.empty()) o["changed"] = std::move(paths);
      if (!diff.empty()) o["diff"] = diff;
      return void(std::printf("%s\n", json::serialize(o).c_str()));
    }
    std::printf("%s  allowed  %s  %s %s  revision %llu%s%s\n%s", shown_time(e.time()).c_str(),
                printable(who(e.actor(), e.user(), e.source())).c_str(), verb.c_str(),
                printable(target(e)).c_str(), static_cast<unsigned long long>(e.revision()),
                changed.empty() ? "" : "  ", printable(changed).c_str(), diff.c_str());
  }

  std::string diff_of(const kit::EventView& event) {
    auto now = event.object();
    if (!now || event->type() != wire::EventType::Modified) return "";
    wire::RequestT request = kit::request_for(
        wire::Verb::Get, {&now->kind(), string_of(event->namespace_()), string_of(event->name())});
    request.operations[0]->revision = event->previous_object();
    request.operations[0]->match = wire::ListMatch::Exact;
    auto answer = session_.call(std::move(request));
    if (!answer) return "  (the previous values were pruned)\n";
    const auto* bytes = answer->outcome().object();
    auto before =
        bytes ? Object::from(now->kind(), answer->payload().part({bytes->data(), bytes->size()}))
              : std::nullopt;
    if (!before) return "";
    return difference(*before, *now);
  }

  Session& session_;
  const Filter& filter_;
  std::vector<wire::RefusalT> refusals_;
  size_t next_ = 0;
  uint64_t dropped_ = 0;
};

Status run(const Invocation& call) {
  auto filter = filter_of(call);
  if (!filter) return filter.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto since = parse_point("--since", call.options.text("since"),
                           (*session)->host().ports().clock.wall_ns());
  if (!since) return since.error();
  return AuditLog(**session, *filter).print(*since);
}

}  // namespace

extern const Verb kVerb{
    .name = "audit",
    .group = VerbGroup::kHistory,
    .summary = "Show who changed what, from where, and which requests were refused",
    .usage = {"audit [options]"},
    .examples = {{"kubus audit --refused --since -24h"},
                 {"kubus audit --user kubus-admin --diff"},
                 {"kubus audit --kind secrets -n shop -o json"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_audit

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <map>
#include <optional>
#include <utility>

#include "bus/actors.h"
#include "bus/kit/feed.h"
#include "bus/kit/requests.h"
#include "cli/command/session.h"
#include "cli/history/arguments.h"
#include "cli/history/audit_event.h"
#include "cli/objects/resources.h"
#include "schemas/bus/audit_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/backups/user_names.h"
#include "services/history/inquiry/event_text.h"
#include "services/history/inquiry/fields.h"
#include "services/history/replay/lane_source.h"

namespace kubus::cli::verb_audit {
namespace {

namespace json = boost::json;

constexpr int64_t kNanosPerMicro = 1'000;
constexpr std::chrono::seconds kPollEvery{1};

void declare(Options* options) {
  options->text("since", "POINT", "Start at this revision, time or age", "-1h");
  options->text("user", "NAME", "Only this user or component");
  options->flag("refused", "Only refused requests");
  options->flag("allowed", "Only allowed requests");
  options->flag("access", "Only reads of Secrets and backups, exec, attach and port forwarding");
  options->text("kind", "KIND", "Only this kind, as in pods");
  options->text("name", "NAME", "Only objects of this name");
  options->text("namespace,n", "NAME", "Only this namespace");
  options->flag("diff", "Show the changed values");
  options->flag("follow,f", "Continue with new records");
  options->text(
      "output,o", "FORMAT",
      "line, json (an object per line) or kubernetes (an Event of audit.k8s.io/v1 per line)",
      "line");
}

std::string shown_time(int64_t ns) {
  return codec::format_micro_time(ns / kNanosPerMicro);
}

struct Filter {
  std::string user, kind, ns, name;
  bool refused = true, allowed = true, only_access = false, diff = false;
  bool json = false, kubernetes = false;

  // `t`: an event or a refusal.
  template <class T>
  bool matches(const T& t) const {
    auto is = [](const std::string& expected, const flatbuffers::String* s) {
      return expected.empty() || string_of(s) == expected;
    };
    bool who = user.empty() || is(user, t.user()) || is(user, t.actor()) ||
               (text_of(t.user()).empty() && user == bus::shown_name(text_of(t.actor())));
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
  if (output != "line" && output != "json" && output != "kubernetes")
    return Error(Code::kBadRequest, "-o must be line, json or kubernetes");
  w.json = output == "json";
  w.kubernetes = output == "kubernetes";
  w.only_access = o.flag("access");
  if (w.only_access && !w.allowed)
    return Error(Code::kBadRequest, "--access shows allowed requests; omit it or --refused");
  if (w.kubernetes && w.diff)
    return Error(Code::kBadRequest, "-o kubernetes has no values; omit it or --diff");
  if (std::string kind = o.text("kind"); !kind.empty()) {
    auto known = kind_named(kind, kinds_for(call, kind));
    if (!known) return known.error();
    w.kind = (*known)->resource;
  }
  return w;
}

// Quotes a word of a command, unless it is plain.
std::string shown_word(const std::string& word) {
  bool plain = !word.empty() && word.find_first_of(" \t\n\"'\\") == word.npos;
  return plain ? word : json::serialize(json::string(word));
}

// Returns what an access's line shows after its object.
std::string details_of(const wire::AccessRecord& r) {
  std::vector<std::string> parts;
  auto add = [&](const char* name, std::string_view value) {
    if (!value.empty()) parts.push_back(fmt::format("{} {}", name, value));
  };
  if (r.impersonate() != nullptr) add("as", text_of(r.impersonate()->user()));
  add("revision", r.revision() == 0 ? "" : std::to_string(r.revision()));
  add("labels", text_of(r.label_selector()));
  add("fields", text_of(r.field_selector()));
  if (r.verb() <= wire::Verb::MAX && wire::is_write(r.verb()))
    parts.emplace_back(r.dry_run() ? "dry run" : "the reply can show values");
  if (r.truncated()) parts.emplace_back("record truncated");
  if (const wire::Connect* c = r.connect()) {
    add("container", text_of(c->container()));
    if (text_of(r.subresource()) == "portforward") add("port", std::to_string(c->port()));
    std::vector<std::string> words = strings_of(c->command());
    std::ranges::transform(words, words.begin(), shown_word);
    add("command", fmt::format("{}", fmt::join(words, " ")));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

// Returns an access in the form that the store has for other allowed requests without a change.
flatbuffers::DetachedBuffer as_refusal(const wire::AccessRecord& r) {
  wire::RefusalT out;
  out.time = out.last_time = r.time();
  out.count = 1;
  out.actor = text_of(r.actor());
  if (r.on_behalf_of() != nullptr) out.user = text_of(r.on_behalf_of()->user());
  out.source = text_of(r.source());
  out.request_id = text_of(r.request_id());
  out.verb = r.verb();
  out.resource = r.verb() == wire::Verb::Connect ? "pods" : "secrets";
  if (text_of(r.subresource()) == backups::kUserStream) out.resource = "persistentvolumeclaims";
  out.namespace_ = text_of(r.namespace_());
  out.name = text_of(r.name());
  out.subresource = text_of(r.subresource());
  out.message = details_of(r);
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateRefusal(b, &out));
  return b.Release();
}

AuditNotice notice_of(const wire::AccessRecord& r) {
  AuditNotice out{"drop", "accesses", fmt::format("{} {}", r.sequence(), r.count()), r.time(), ""};
  if (r.type() != wire::AccessType::Loss) {
    bool started = r.type() == wire::AccessType::Started;
    out.verb = started ? "start" : "stop";
    out.message = fmt::format("accesses are {} from {} on", started ? "recorded" : "not recorded",
                              shown_time(r.time()));
    return out;
  }
  std::string who =
      r.on_behalf_of() ? string_of(r.on_behalf_of()->user()) : bus::shown_name(text_of(r.actor()));
  out.message =
      fmt::format("{} records of {} were dropped for lack of room, from {} to {}", r.count(),
                  who.empty()                       ? "accesses"
                  : r.verb() == wire::Verb::Connect ? fmt::format("streams of {}", who)
                                                    : fmt::format("reads of {}", who),
                  shown_time(r.first_time()), shown_time(r.time()));
  return out;
}

bool is_transient(const Error& error) {
  return error.code == Code::kUnavailable || error.code == Code::kTimeout ||
         error.code == Code::kTooManyRequests;
}

class AuditLog {
 public:
  AuditLog(Session& session, const Filter& filter, const Point& since)
      : session_(session), filter_(filter), since_(since) {
    last_access_ = static_cast<uint64_t>(std::max<int64_t>(since.time_ns / kNanosPerMicro - 1, 0));
  }

  // Prints what it hasn't printed yet. After an error, the next call continues without a gap.
  Status print() {
    if (Status s = read_refusals(); !s) return s;
    if (Status s = read_accesses(); !s) return s;
    if (Status s = read_events(); !s) return s;
    print_waiting(INT64_MAX);
    if (uint64_t lost = std::exchange(lost_refusals_, 0); lost > 0 && filter_.refused) {
      print_notice({"drop", "refusals", fmt::format("{} {}", dropped_, lost), session_.now_ns(),
                    fmt::format("{} older refusals were dropped", lost)});
    }
    return {};
  }

  Status follow() {
    bool failed = false;
    while (std::fflush(stdout) == 0 && session_.run_for(kPollEvery)) {
      Status s = print();
      if (session_.interrupted()) break;
      if (!s && !is_transient(s.error())) return s;
      if (!std::exchange(failed, !s) && !s)
        std::fprintf(stderr, "%s; retrying\n", s.error().message.c_str());
    }
    return std::ferror(stdout) == 0 ? Status() : Error(Code::kInternal, "can't write the output");
  }

 private:
  static std::string who(const flatbuffers::String* actor, const flatbuffers::String* user,
                         const flatbuffers::String* source) {
    std::string out = string_of(user).empty() ? bus::shown_name(text_of(actor)) : string_of(user);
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

  Result<kit::Answer> read_page(uint64_t after, bool accesses) {
    wire::RequestT request;
    auto op = std::make_unique<wire::OperationT>();
    op->verb = wire::Verb::Audit;
    op->after = after;
    op->force = accesses;
    request.operations.push_back(std::move(op));
    return session_.call(std::move(request));
  }

  void print_waiting(int64_t until) {
    for (auto at = waiting_.begin(); at != waiting_.end() && at->first <= until;) {
      std::printf("%s\n", at->second.c_str());
      at = waiting_.erase(at);
    }
  }

  void print_notice(const AuditNotice& notice) {
    if (filter_.kubernetes) {
      std::printf("%s\n", json::serialize(audit_event(notice)).c_str());
    } else {
      std::fprintf(stderr, "%s\n", printable(notice.message).c_str());
    }
  }

  // ---- refusals ----

  // A repetition changes an existing entry, so all are read again whenever there is a new one.
  Status read_refusals() {
    if (filter_.only_access) return {};
    if (noted_ > 0) {
      auto head = read_page(UINT64_MAX, false);
      if (!head) return head.error();
      if (head->outcome().head() == noted_) return {};
    }
    std::vector<kit::Answer> pages;
    for (uint64_t after = 0;;) {
      auto answer = read_page(after, false);
      if (!answer) return answer.error();
      const auto* page = pages.emplace_back(*std::move(answer)).outcome().refusals();
      if (!page || page->size() == 0) break;
      after = page->Get(page->size() - 1)->sequence();
    }
    take_refusals(pages);
    return {};
  }

  void take_refusals(const std::vector<kit::Answer>& pages) {
    dropped_ = pages.front().outcome().count();
    uint64_t noted = dropped_, seen = noted_;
    std::map<std::pair<uint64_t, int64_t>, uint64_t> counts;
    for (const kit::Answer& answer : pages) {
      const auto* page = answer.outcome().refusals();
      for (flatbuffers::uoffset_t i = 0; page && i < page->size(); ++i) {
        const wire::Refusal& r = *page->Get(i);
        std::pair key(r.sequence(), r.time());
        noted += counts[key] = r.count();
        if (r.count() <= counts_[key]) continue;
        seen += r.count() - counts_[key];
        bool allowed = string_of(r.reason()).empty();
        if (!(allowed ? filter_.allowed : filter_.refused) || !filter_.matches(r)) continue;
        if (r.last_time() < since_.time_ns) continue;
        if (filter_.kubernetes) {
          waiting_.emplace(r.last_time(), json::serialize(audit_event(r, session_.kinds())));
        } else {
          waiting_.emplace(r.time(), line_of(r, wire::name_of(r.verb())));
        }
      }
    }
    lost_refusals_ += noted - std::min(noted, seen);
    noted_ = noted;
    counts_ = std::move(counts);
  }

  std::string line_of(const wire::Refusal& r, std::string_view named) const {
    bool allowed = string_of(r.reason()).empty();
    std::string verb(named);
    if (filter_.json) {
      json::object o = who_and_what(r, allowed, verb);
      if (!allowed) o["reason"] = string_of(r.reason());
      if (!string_of(r.message()).empty()) o["message"] = string_of(r.message());
      o["count"] = r.count();
      if (r.count() > 1) o["last"] = shown_time(r.last_time());
      return json::serialize(o);
    }
    std::string line = shown_time(r.time()) + (allowed ? "  allowed  " : "  refused  ") +
                       who(r.actor(), r.user(), r.source()) + "  " + verb + " " + target(r);
    if (!allowed) line += "  " + string_of(r.reason());
    if (!string_of(r.message()).empty()) line += ": " + string_of(r.message());
    if (r.count() > 1)
      line += " (" + std::to_string(r.count()) + " times until " + shown_time(r.last_time()) + ")";
    return printable(line);
  }

  // ---- accesses ----

  Status read_accesses() {
    while (filter_.allowed) {
      auto answer = read_page(last_access_, true);
      if (!answer) return answer.error();
      if (filter_.only_access && !answer->outcome().created() && !std::exchange(warned_, true))
        std::fputs("accesses aren't recorded now; run `kubus up --restart --audit-access on`\n",
                   stderr);
      const auto* items = answer->outcome().items();
      if (!items || items->size() == 0) break;
      for (const auto* item : *items) {
        const auto* bytes = item->bytes();
        Buffer aligned = bytes ? Buffer(bytes->begin(), bytes->end()) : Buffer();
        flatbuffers::Verifier verifier(aligned.data(), aligned.size());
        if (!wire::VerifyAccessRecordBuffer(verifier))
          return Error(Code::kInternal, "the store sent a malformed record");
        const wire::AccessRecord& record = *wire::GetAccessRecord(aligned.data());
        last_access_ = record.sequence();
        if (record.time() >= since_.time_ns) take_access(record);
      }
    }
    return {};
  }

  void take_access(const wire::AccessRecord& record) {
    if (record.type() != wire::AccessType::Access) {
      AuditNotice notice = notice_of(record);
      if (!filter_.kubernetes) return print_notice(notice);
      return void(waiting_.emplace(record.time(), json::serialize(audit_event(notice))));
    }
    flatbuffers::DetachedBuffer bytes = as_refusal(record);
    const auto& r = *flatbuffers::GetRoot<wire::Refusal>(bytes.data());
    // A request for all objects may have returned those that the filter names.
    Filter wide = filter_;
    if (text_of(r.name()).empty()) wide.name.clear();
    if (text_of(r.namespace_()).empty()) wide.ns.clear();
    if (record.impersonate() && text_of(record.impersonate()->user()) == wide.user)
      wide.user.clear();
    if (!wide.matches(r)) return;
    std::string_view verb =
        r.verb() == wire::Verb::EventsAfter ? kubernetes_verb(record) : wire::name_of(r.verb());
    waiting_.emplace(record.time(), filter_.kubernetes
                                        ? json::serialize(audit_event(record, session_.kinds()))
                                        : line_of(r, verb));
  }

  // ---- changes ----

  // Returns the revision after which to read.
  Result<uint64_t> start() {
    if (since_.revision > 0) return since_.revision - 1;
    auto found = revision_of(session_, since_);
    if (found) return found->value();
    if (found.error().code != Code::kExpired) return found.error();
    return skip_compacted(filter_.kubernetes);
  }

  Result<uint64_t> skip_compacted(bool reports) {
    auto range = history_range(session_);
    if (!range) return range.error();
    std::string oldest = std::to_string(range->oldest.value());
    if (reports && range->oldest) {
      print_notice({"drop", "changes", oldest, session_.now_ns(),
                    "the changes up to revision " + oldest + " were compacted"});
    }
    return range->oldest.value();
  }

  Status read_events() {
    if (!filter_.allowed || filter_.only_access) return {};
    bool follows = last_change_.has_value();
    if (!follows) {
      auto after = start();
      if (!after) return after.error();
      last_change_ = *after;
    }
    while (true) {
      auto answer = session_.call(replay::history_request({}, Revision(*last_change_)));
      if (!answer && follows && answer.error().code == Code::kExpired) {
        auto oldest = skip_compacted(true);
        if (!oldest) return oldest.error();
        if (std::exchange(*last_change_, *oldest) < *oldest) continue;
      }
      if (!answer) return answer.error();
      const auto* events = answer->outcome().events();
      if (!events || events->size() == 0) return {};
      for (const auto* item : *events) {
        const auto* bytes = item->bytes();
        auto event = kit::EventView::from(answer->payload().part({bytes->data(), bytes->size()}),
                                          session_.client().kinds());
        if (!event) return Error(Code::kInternal, "the store sent a malformed event");
        last_change_ = event->revision().value();
        if (!filter_.matches(event->event())) continue;
        print_waiting((*event)->time());
        print_one(*event);
      }
    }
  }

  void print_one(const kit::EventView& event) {
    const wire::Event& e = event.event();
    if (filter_.kubernetes)
      return void(std::printf("%s\n", json::serialize(audit_event(e, session_.kinds())).c_str()));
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
  Point since_;
  std::multimap<int64_t, std::string> waiting_;  // lines that go between the changes, by time
  // Of refusals: the counts by sequence and first time, and their sum with the dropped ones.
  std::map<std::pair<uint64_t, int64_t>, uint64_t> counts_;
  uint64_t noted_ = 0, dropped_ = 0, lost_refusals_ = 0;
  uint64_t last_access_ = 0;
  std::optional<uint64_t> last_change_;
  bool warned_ = false;
};

Status run(const Invocation& call) {
  auto filter = filter_of(call);
  if (!filter) return filter.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto since = parse_point("--since", call.options.text("since"),
                           (*session)->host().ports().clock.wall_ns());
  if (!since) return since.error();
  AuditLog log(**session, *filter, *since);
  if (Status s = log.print(); !s || !call.options.flag("follow")) return s;
  return log.follow();
}

}  // namespace

extern const Verb kVerb{
    .name = "audit",
    .group = VerbGroup::kHistory,
    .summary = "Show who changed what, from where, and which requests were refused",
    .usage = {"audit [options]"},
    .examples = {{"kubus audit --refused --since -24h"},
                 {"kubus audit --user kubus-admin --diff"},
                 {"kubus audit --kind secrets -n shop -o json"},
                 {"kubus audit --access --user ann"},
                 {"kubus audit --follow -o kubernetes >>audit.log"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_audit

#include "cli/output/payload.h"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <cctype>

#include "bus/kit/feed.h"
#include "cli/output/request_json.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/inquiry/event_text.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

constexpr size_t kMaxAsked = 10'000;  // requests whose kinds are cached
constexpr std::array<std::string_view, 6> kForms = {"event",   "head",    "request",
                                                    "replies", "command", "text"};

template <class T>
const T* verified(ByteView payload) {
  flatbuffers::Verifier verifier(payload.data(), payload.size());
  if (payload.empty() || !verifier.VerifyBuffer<T>(nullptr)) return nullptr;
  return flatbuffers::GetRoot<T>(payload.data());
}

json::object lane_json(const wire::Lane* lane) {
  json::object out;
  if (lane == nullptr) return out;
  auto put = [&](const char* key, const flatbuffers::String* s) {
    if (!text_of(s).empty()) out[key] = text_of(s);
  };
  put("group", lane->group());
  put("resource", lane->resource());
  put("namespace", lane->namespace_());
  put("name", lane->name());
  put("node", lane->node());
  return out;
}

std::optional<json::value> as_head(ByteView payload) {
  const auto* head = verified<wire::Head>(payload);
  if (head == nullptr || head->lane() == nullptr || head->revision() == 0) return std::nullopt;
  return json::object{{"lane", lane_json(head->lane())}, {"revision", head->revision()}};
}

// Omits the key of the stream, which is secret.
std::optional<json::value> as_command(ByteView payload) {
  const auto* c = verified<wire::StreamCommand>(payload);
  if (c == nullptr || text_of(c->operation()).empty()) return std::nullopt;
  return json::object{
      {"operation", text_of(c->operation())}, {"namespace", text_of(c->namespace_())},
      {"name", text_of(c->name())},           {"uid", text_of(c->uid())},
      {"container", text_of(c->container())}, {"user", text_of(c->user())},
      {"ticket", text_of(c->ticket())}};
}

json::value failure_json(const wire::Failure& f) {
  json::object out{{"reason", text_of(f.reason())}, {"message", text_of(f.message())}};
  json::array causes;
  for (size_t i = 0; f.causes() != nullptr && i < f.causes()->size(); ++i) {
    const wire::ErrorCause* c = f.causes()->Get(i);
    causes.push_back(json::object{{"reason", text_of(c->reason())},
                                  {"message", text_of(c->message())},
                                  {"field", text_of(c->field())}});
  }
  if (!causes.empty()) out["causes"] = std::move(causes);
  if (f.retry_after_seconds()) out["retryAfterSeconds"] = *f.retry_after_seconds();
  return out;
}

ByteView view_of(const flatbuffers::Vector<uint8_t>* bytes) {
  return bytes ? ByteView{bytes->data(), bytes->size()} : ByteView();
}

json::value nested_event(ByteView bytes, const schema::Registry& kinds) {
  auto event = kit::EventView::from(Payload::copy_of(bytes), kinds);
  return event ? json::value(inquiry::event_json(*event, true))
               : json::object{{"bytes", bytes.size()}};
}

json::object refusal_json(const wire::Refusal& r) {
  return {{"time", codec::format_micro_time(r.time() / 1'000)},
          {"count", r.count()},
          {"actor", text_of(r.actor())},
          {"user", text_of(r.user())},
          {"verb", wire::EnumNameVerb(r.verb())},
          {"resource", text_of(r.resource())},
          {"namespace", text_of(r.namespace_())},
          {"name", text_of(r.name())},
          {"reason", text_of(r.reason())},
          {"message", text_of(r.message())}};
}

void put_lists(const wire::Outcome& o, const schema::KindInfo* kind, bool with_secrets,
               const schema::Registry& kinds, json::object* out) {
  auto list = [&](const char* key, const auto* items, auto&& each) {
    if (items == nullptr || items->size() == 0) return;
    json::array all;
    for (size_t i = 0; i < items->size(); ++i) all.push_back(each(*items->Get(i)));
    (*out)[key] = std::move(all);
  };
  list("items", o.items(),
       [&](const wire::Bytes& b) { return body_json(kind, view_of(b.bytes()), with_secrets); });
  list("events", o.events(),
       [&](const wire::Bytes& b) { return nested_event(view_of(b.bytes()), kinds); });
  list("heads", o.heads(), [](const wire::LaneHead& h) {
    return json::object{{"lane", lane_json(h.lane())}, {"revision", h.revision()}};
  });
  list("refusals", o.refusals(), [](const wire::Refusal& r) { return refusal_json(r); });
  list("warnings", o.warnings(),
       [](const flatbuffers::String& s) { return json::value(s.string_view()); });
}

json::object outcome_json(const wire::Outcome& o, const schema::KindInfo* kind, bool with_secrets,
                          const schema::Registry& kinds) {
  json::object out;
  if (o.failure() != nullptr) out["failure"] = failure_json(*o.failure());
  auto number = [&](const char* key, uint64_t n) {
    if (n != 0) out[key] = n;
  };
  number("revision", o.revision());
  number("head", o.head());
  number("oldest", o.oldest());
  number("count", o.count());
  if (o.created()) out["created"] = true;
  if (o.gone()) out["gone"] = true;
  if (o.repeated()) out["repeated"] = true;
  if (o.object() != nullptr) out["object"] = body_json(kind, view_of(o.object()), with_secrets);
  put_lists(o, kind, with_secrets, kinds, &out);
  if (!text_of(o.continue_token()).empty()) out["continueToken"] = text_of(o.continue_token());
  if (o.remaining()) out["remaining"] = *o.remaining();
  if (o.archive() != nullptr) out["archive"] = json::object{{"bytes", o.archive()->size()}};
  if (o.ticket() != nullptr) out["ticket"] = text_of(o.ticket()->id());
  return out;
}

std::optional<json::object> as_text_payload(ByteView payload) {
  boost::system::error_code failed;
  json::value value = json::parse(kubus::as_text(payload), failed);
  if (!failed) return json::object{{"text", std::move(value)}};
  bool printable = std::all_of(payload.begin(), payload.end(), [](uint8_t c) {
    return c >= 0x20 || c == '\n' || c == '\t' || c == '\r';
  });
  if (!printable || !codec::valid_utf8(kubus::as_text(payload))) return std::nullopt;
  return json::object{{"text", kubus::as_text(payload)}};
}

}  // namespace

Result<Form> parse_form(std::string_view word) {
  auto found = std::find(kForms.begin(), kForms.end(), word);
  if (found == kForms.end()) {
    return Error(Code::kBadRequest, "\"" + std::string(word) +
                                        "\" must be event, head, request, replies, command or "
                                        "text");
  }
  return static_cast<Form>(found - kForms.begin());
}

std::optional<Form> form_of(std::string_view subject) {
  std::vector<std::string_view> tokens = split_text(subject, '.');
  // The cluster name of a replay has two tokens.
  size_t at = tokens.size() > 1 && tokens[1] == "replay" ? 3 : 2;
  if (tokens.size() <= at) return std::nullopt;
  std::string_view what = tokens[at];
  if (what == "node" && tokens.size() > at + 2) what = tokens[at + 2];
  if (what == "event") return Form::kEvent;
  if (what == "head") return Form::kHead;
  if (what == "api") return Form::kRequest;
  if (what == "command") return Form::kCommand;
  if (what == "stats" || what == "cloudevents" || what == "control") return Form::kText;
  return std::nullopt;  // replies carry more than one form
}

Result<json::object> PayloadReader::read(std::optional<Form> form, ByteView payload) {
  if (payload.empty()) return json::object{{"text", ""}};
  if (form) {
    if (auto out = as(*form, payload)) return *std::move(out);
    return Error(Code::kBadRequest, std::to_string(payload.size()) + " bytes that aren't a valid " +
                                        std::string(kForms[static_cast<size_t>(*form)]));
  }
  for (Form f :
       {Form::kText, Form::kEvent, Form::kRequest, Form::kReplies, Form::kHead, Form::kCommand}) {
    if (auto out = as(f, payload)) return *std::move(out);
  }
  return Error(Code::kBadRequest, std::to_string(payload.size()) + " bytes in an unknown format");
}

std::optional<json::object> PayloadReader::as(Form form, ByteView payload) {
  std::optional<json::value> out;
  switch (form) {
    case Form::kEvent:
      out = as_event(payload);
      break;
    case Form::kHead:
      out = as_head(payload);
      break;
    case Form::kRequest:
      out = as_request(payload);
      break;
    case Form::kReplies:
      out = as_replies(payload);
      break;
    case Form::kCommand:
      out = as_command(payload);
      break;
    case Form::kText:
      return as_text_payload(payload);
  }
  if (!out) return std::nullopt;
  return json::object{{kForms[static_cast<size_t>(form)], *std::move(out)}};
}

std::optional<json::value> PayloadReader::as_event(ByteView payload) const {
  auto event = kit::EventView::from(Payload::copy_of(payload), kinds_);
  if (!event || text_of((*event)->resource()).empty() || !event->revision() ||
      (*event)->time() == 0)
    return std::nullopt;
  return inquiry::event_json(*event, true);
}

std::optional<json::value> PayloadReader::as_request(ByteView payload) {
  const auto* request = verified<wire::Request>(payload);
  if (request == nullptr || text_of(request->id()).empty() || request->operations() == nullptr ||
      request->operations()->size() == 0)
    return std::nullopt;
  if (asked_.size() >= kMaxAsked) asked_.clear();
  std::vector<const schema::KindInfo*>& kinds = asked_[request->id()->str()];
  kinds.clear();
  for (const wire::Operation* op : *request->operations())
    kinds.push_back(body_kind_of(*op, kinds_));
  return request_json(*request, kinds_, with_secrets_);
}

std::optional<json::value> PayloadReader::as_replies(ByteView payload) const {
  const auto* replies = verified<wire::Replies>(payload);
  if (replies == nullptr || replies->replies() == nullptr || replies->replies()->size() == 0)
    return std::nullopt;
  json::array all;
  for (const wire::Reply* reply : *replies->replies()) {
    auto asked = asked_.find(text_of(reply->id()));
    json::object out{{"id", text_of(reply->id())}};
    if (reply->failure() != nullptr) out["failure"] = failure_json(*reply->failure());
    json::array outcomes;
    for (size_t i = 0; reply->outcomes() != nullptr && i < reply->outcomes()->size(); ++i) {
      const schema::KindInfo* kind = assumed_;
      if (asked != asked_.end() && i < asked->second.size()) kind = asked->second[i];
      outcomes.push_back(outcome_json(*reply->outcomes()->Get(i), kind, with_secrets_, kinds_));
    }
    if (!outcomes.empty()) out["outcomes"] = std::move(outcomes);
    if (reply->time_ms() != 0) out["timeMs"] = reply->time_ms();
    all.push_back(std::move(out));
  }
  return all;
}

Result<Buffer> bytes_of(std::string_view text, std::string_view encoding) {
  if (encoding.empty()) return Buffer(text.begin(), text.end());
  std::string packed;
  for (char c : text) {
    if (!std::isspace(static_cast<unsigned char>(c))) packed += c;
  }
  if (encoding == "base64") {
    if (auto bytes = codec::from_base64(packed)) return *std::move(bytes);
    return Error(Code::kBadRequest, "standard input isn't valid base64");
  }
  if (packed.starts_with("0x")) packed.erase(0, 2);
  if (Buffer out; from_hex(packed, &out)) return out;
  return Error(Code::kBadRequest, "standard input isn't valid hexadecimal");
}

}  // namespace kubus::cli

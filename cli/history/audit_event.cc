#include "cli/history/audit_event.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <utility>

#include "schemas/bus/audit_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/bus/sources.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/backups/user_names.h"
#include "services/common/net/reach/client.h"

namespace kubus::cli {
namespace audit_events {
namespace {

namespace json = boost::json;
using wire::Verb;

constexpr int kSwitchingProtocols = 101, kOk = 200, kCreated = 201;
constexpr const char* kDecision = "authorization.k8s.io/decision";

// What all records have in common. The views point into the record.
struct Facts {
  std::string key;  // of the auditID
  int64_t time_ns = 0;
  std::string_view verb, actor, source, request_id;
  std::string_view group, resource, ns, name, subresource;
  json::object user, impersonated;  // without a user, the actor is one
  std::string query;
  bool begins_stream = false;
  json::object status, annotations;

  void add_query(std::string_view parameter, std::string_view value) {
    if (value.empty()) return;
    query +=
        fmt::format("{}{}={}", query.empty() ? '?' : '&', parameter, reach::percent_encoded(value));
  }
};

// A UUID of version 8, whose bits are up to its maker.
std::string id_of(std::string_view key) {
  auto hash = secrets::sha256(as_bytes(key));
  hash[6] = static_cast<uint8_t>((hash[6] & 0x0f) | 0x80);
  hash[8] = static_cast<uint8_t>((hash[8] & 0x3f) | 0x80);
  std::string out = fmt::format("{:02x}", fmt::join(hash.begin(), hash.begin() + 16, ""));
  for (size_t at : {20U, 16U, 12U, 8U}) out.insert(at, "-");
  return out;
}

std::string time_text(int64_t ns) {
  return codec::format_micro_time(ns / 1'000);
}

// Earlier releases stored any bytes.
void set_text(json::object* in, const char* key, std::string_view text) {
  if (!text.empty()) (*in)[key] = repaired_utf8(text);
}

std::string uri_of(const Facts& f, std::string_view version) {
  if (f.resource.empty()) return "/";
  std::string out = f.group.empty() ? "/api" : "/apis/" + reach::percent_encoded(f.group);
  auto add = [&](std::string_view part) {
    if (!part.empty()) out += "/" + reach::percent_encoded(part, ":");
  };
  add(version);
  if (!f.ns.empty()) add("namespaces");
  add(f.ns);
  add(f.resource);
  if (f.verb != "create" || !f.subresource.empty()) add(f.name);
  add(f.subresource);
  return out + f.query;
}

json::object event_of(Facts f, const schema::Registry& kinds) {
  const schema::KindInfo* kind = kinds.ever_by_resource(f.group, f.resource);
  std::string version = kind != nullptr ? kind->version : "v1";
  // Only a gateway vouches for an address. Programs on the bus write their source themselves.
  std::string_view agent = f.source, address = take_until(&agent, ' ');
  bool has_address = !f.user.empty() && ip::parse_address(address);
  if (f.user.empty()) set_text(&f.user, "username", f.actor);
  json::object out{{"kind", "Event"},
                   {"apiVersion", "audit.k8s.io/v1"},
                   {"level", "Metadata"},
                   {"auditID", id_of(f.key)},
                   {"stage", f.begins_stream ? "ResponseStarted" : "ResponseComplete"},
                   {"requestURI", uri_of(f, version)},
                   {"verb", f.verb}};
  out["user"] = std::move(f.user);
  if (!f.impersonated.empty()) out["impersonatedUser"] = std::move(f.impersonated);
  if (has_address) out["sourceIPs"] = json::array(1, json::value(address));
  set_text(&out, "userAgent", has_address ? agent : f.source);
  if (!f.resource.empty()) {
    json::object& object = out["objectRef"].emplace_object();
    set_text(&object, "resource", f.resource);
    set_text(&object, "namespace", f.ns);
    set_text(&object, "name", f.name);
    set_text(&object, "apiGroup", f.group);
    set_text(&object, "apiVersion", version);
    set_text(&object, "subresource", f.subresource);
  }
  f.status["metadata"].emplace_object();
  out["responseStatus"] = std::move(f.status);
  out["requestReceivedTimestamp"] = time_text(f.time_ns);
  out["stageTimestamp"] = time_text(f.time_ns);
  set_text(&f.annotations, "kubus.io/actor", f.actor);
  set_text(&f.annotations, "kubus.io/request", f.request_id);
  out["annotations"] = std::move(f.annotations);
  return out;
}

// `t`: an Event or a Refusal.
template <class T>
Facts facts_of(const T& t) {
  Facts f;
  f.actor = text_of(t.actor());
  f.source = text_of(t.source());
  f.request_id = text_of(t.request_id());
  f.group = text_of(t.group());
  f.resource = text_of(t.resource());
  f.ns = text_of(t.namespace_());
  f.name = text_of(t.name());
  f.subresource = text_of(t.subresource());
  set_text(&f.user, "username", text_of(t.user()));
  if (size_t at = f.source.find(wire::kImpersonatedBy); at != f.source.npos && !f.user.empty()) {
    f.impersonated = f.user;
    set_text(&f.user, "username", f.source.substr(at + wire::kImpersonatedBy.size()));
    f.source = f.source.substr(0, at);
  }
  return f;
}

std::string_view verb_of(Verb verb, std::string_view subresource) {
  if (verb > Verb::MAX) return wire::name_of(verb);
  if (verb == Verb::Connect) return subresource == "log" ? "get" : "create";
  const wire::VerbInfo& info = wire::info(verb);
  return info.permission == wire::Permission::kAdminister ? info.name : info.listed_as;
}

// The history doesn't tell a patch from an update.
std::string_view verb_of(const wire::Event& e) {
  std::string_view subresource = text_of(e.subresource());
  if (e.type() == wire::EventType::Added || subresource == "binding" || subresource == "eviction")
    return "create";
  bool terminates = std::ranges::count(strings_of(e.changed()), "metadata.deletionTimestamp") > 0;
  return e.type() == wire::EventType::Deleted || terminates ? "delete" : "update";
}

json::array texts(const flatbuffers::Vector<flatbuffers::Offset<flatbuffers::String>>* list) {
  json::array out;
  for (const std::string& text : strings_of(list)) out.emplace_back(text);
  return out;
}

json::object user_of(const wire::Identity* identity) {
  json::object out;
  if (identity == nullptr) return out;
  set_text(&out, "username", text_of(identity->user()));
  set_text(&out, "uid", text_of(identity->uid()));
  if (flatbuffers::VectorLength(identity->groups()) > 0) out["groups"] = texts(identity->groups());
  if (flatbuffers::VectorLength(identity->extra()) == 0) return out;
  json::object& extras = out["extra"].emplace_object();
  for (const wire::Extra* extra : *identity->extra())
    extras[text_of(extra->key())] = texts(extra->values());
  return out;
}

void add_stream(const wire::Connect& c, Facts* f) {
  for (const std::string& word : strings_of(c.command()))
    f->query += (f->query.empty() ? "?command=" : "&command=") + reach::percent_encoded(word);
  f->add_query("container", text_of(c.container()));
  if (f->subresource == "portforward") return f->add_query("ports", std::to_string(c.port()));
  for (auto [name, set] :
       {std::pair("stderr", c.err()), {"stdin", c.in()}, {"stdout", c.out()}, {"tty", c.tty()}})
    f->add_query(name, set ? "true" : "");
}

}  // namespace
}  // namespace audit_events

boost::json::object audit_event(const wire::Event& change, const schema::Registry& kinds) {
  audit_events::Facts f = audit_events::facts_of(change);
  f.key = fmt::format("change {} {}", change.revision(), change.time());
  f.time_ns = change.time();
  f.verb = audit_events::verb_of(change);
  f.status["code"] = f.verb == "create" ? audit_events::kCreated : audit_events::kOk;
  f.annotations[audit_events::kDecision] = "allow";
  f.annotations["kubus.io/revision"] = std::to_string(change.revision());
  audit_events::set_text(&f.annotations, "kubus.io/changed",
                         fmt::format("{}", fmt::join(strings_of(change.changed()), ", ")));
  return audit_events::event_of(std::move(f), kinds);
}

boost::json::object audit_event(const wire::Refusal& refusal, const schema::Registry& kinds) {
  audit_events::Facts f = audit_events::facts_of(refusal);
  f.key = fmt::format("refusal {} {} {}", refusal.sequence(), refusal.time(), refusal.count());
  f.time_ns = refusal.last_time();
  f.verb = audit_events::verb_of(refusal.verb(), f.subresource);
  std::string_view reason = text_of(refusal.reason()), message = text_of(refusal.message());
  if (reason.empty()) {  // a purge, or a write that breaks an audited rule
    f.status["code"] = audit_events::kOk;
    f.annotations[audit_events::kDecision] = "allow";
    audit_events::set_text(&f.annotations, "kubus.io/message", message);
    return audit_events::event_of(std::move(f), kinds);
  }
  // The store has refused it, but its client got the gateway's 401.
  if (text_of(refusal.user()) == "system:anonymous") reason = message = "Unauthorized";
  f.status = {{"status", "Failure"}, {"code", http_status(code_of_reason(reason))}};
  audit_events::set_text(&f.status, "reason", reason);
  audit_events::set_text(&f.status, "message", message);
  if (reason == "Forbidden" && has_phrase(message, phrase::kCannot))
    f.annotations[audit_events::kDecision] = "forbid";
  if (refusal.count() > 1) {
    f.annotations["kubus.io/count"] = std::to_string(refusal.count());
    f.annotations["kubus.io/first-time"] = audit_events::time_text(refusal.time());
  }
  return audit_events::event_of(std::move(f), kinds);
}

std::string_view kubernetes_verb(const wire::AccessRecord& access) {
  return audit_events::verb_of(access.verb(), text_of(access.subresource()));
}

boost::json::object audit_event(const wire::AccessRecord& access, const schema::Registry& kinds) {
  audit_events::Facts f;
  f.key = fmt::format("access {} {}", access.sequence(), access.time());
  f.time_ns = access.time();
  f.verb = kubernetes_verb(access);
  f.actor = text_of(access.actor());
  f.source = text_of(access.source());
  f.request_id = text_of(access.request_id());
  f.resource = access.connect() != nullptr ? "pods" : "secrets";
  if (text_of(access.subresource()) == backups::kUserStream) f.resource = "persistentvolumeclaims";
  f.ns = text_of(access.namespace_());
  f.name = text_of(access.name());
  f.subresource = text_of(access.subresource());
  f.user = audit_events::user_of(access.on_behalf_of());
  f.impersonated = audit_events::user_of(access.impersonate());
  f.begins_stream = access.connect() != nullptr || f.verb == "watch";
  f.status["code"] =
      access.connect() != nullptr ? audit_events::kSwitchingProtocols : audit_events::kOk;
  if (access.connect() != nullptr) audit_events::add_stream(*access.connect(), &f);
  f.add_query("dryRun", access.dry_run() ? "All" : "");
  f.add_query("fieldSelector", text_of(access.field_selector()));
  f.add_query("labelSelector", text_of(access.label_selector()));
  f.add_query("resourceVersion", access.revision() != 0 ? std::to_string(access.revision()) : "");
  f.add_query("watch", f.verb == "watch" ? "true" : "");
  f.annotations[audit_events::kDecision] = "allow";
  if (access.truncated()) f.annotations["audit.k8s.io/truncated"] = "true";
  return audit_events::event_of(std::move(f), kinds);
}

boost::json::object audit_event(const AuditNotice& notice) {
  audit_events::Facts f;
  f.key = fmt::format("notice {} {} {}", notice.verb, notice.of, notice.id);
  f.time_ns = notice.time_ns;
  f.verb = notice.verb;
  f.actor = "store";
  f.status["code"] = audit_events::kOk;
  f.annotations["kubus.io/audit"] = notice.of;
  audit_events::set_text(&f.annotations, "kubus.io/message", notice.message);
  return audit_events::event_of(std::move(f), schema::builtin_registry());
}

}  // namespace kubus::cli

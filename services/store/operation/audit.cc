#include "services/store/operation/audit.h"

#include "schemas/bus/sources.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/strings.h"
#include "services/store/audit/access_log.h"
#include "services/store/operation/access.h"
#include "services/store/operation/scope.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxSource = 256, kAuditPage = 512, kAccessPageBytes = 256 << 10;

bool counts(const wire::Operation& op, Code code) {
  switch (code) {
    case Code::kForbidden:
    case Code::kUnauthorized:
      return true;
    case Code::kConflict:  // another writer was faster; clients read again and retry
    case Code::kUnavailable:
    case Code::kTimeout:
    case Code::kTooManyRequests:
    case Code::kExpired:
    case Code::kInternal:
      return false;
    default:
      return wire::is_write(op.verb()) || op.verb() == wire::Verb::Purge;
  }
}

// Returns a message without values: they would outlive a purge, or reveal a Secret's content.
std::string words_of(const wire::Operation& op, const Error& why, std::string_view safe_text,
                     const schema::Registry& kinds) {
  std::string fields;
  for (const Cause& c : why.causes) {
    if (c.field.empty()) continue;
    fields += (fields.empty() ? "" : ", ") + c.field + ": " + c.reason;
  }
  if (!fields.empty()) return fields;
  bool plain = why.code == Code::kForbidden || why.code == Code::kNotFound ||
               why.code == Code::kAlreadyExists;
  auto kind = kind_of(op, kinds);
  bool confidential = !kind || *kind == nullptr || (*kind)->confidential;
  if (!safe_text.empty()) return std::string(safe_text);
  if (!why.causes.empty() && confidential) return "";
  return plain || (!confidential && why.code != Code::kInvalid) ? why.message : "";
}

AuditEntry entry_of(const wire::Operation& op, const bus::Ports& ports) {
  AuditEntry e;
  e.time_ns = ports.clock.wall_ns();
  e.verb = static_cast<uint8_t>(op.verb());
  e.group = text_of(op.group());
  e.resource = text_of(op.resource());
  e.ns = text_of(op.namespace_());
  e.name = text_of(op.name());
  e.subresource = text_of(op.subresource());
  return e;
}

}  // namespace

std::string source_of(const wire::Request& request) {
  std::string out(text_of(request.source()).substr(0, kMaxSource));
  for (char& c : out) {
    if (c < ' ' || c > '~') c = '?';
  }
  // A client must not be able to blame another user through its User-Agent.
  for (size_t at = 0; (at = out.find(wire::kImpersonatedBy, at)) != out.npos;) out[at] = ';';
  return out;
}

void note_refusal(AuditLog& log, const Incoming& incoming, const wire::Operation& op,
                  const Error& why, const bus::Ports& ports, std::string_view safe_text) {
  if (!counts(op, why.code)) return;
  const wire::Request& request = *incoming.request;
  AuditEntry e = entry_of(op, ports);
  e.actor = incoming.actor;
  if (request.on_behalf_of() != nullptr) e.user = text_of(request.on_behalf_of()->user());
  e.source = source_of(request);
  e.request_id = incoming.id();
  e.reason = status_reason(why.code);
  e.message = words_of(op, why, safe_text, ports.kinds);
  log.note(std::move(e));
}

std::function<void(std::string)> violation_recorder(const Scope& s, std::string_view name) {
  if (s.env.audit == nullptr || s.dry_run) return [](const std::string&) {};
  AuditEntry e = entry_of(s.op, s.env.ports);
  e.actor = s.origin.actor;
  e.user = s.origin.user;
  e.source = s.origin.source;
  e.request_id = s.origin.request_id;
  e.name = name;
  return [log = s.env.audit, e = std::move(e)](std::string message) {
    AuditEntry entry = e;
    entry.message = std::move(message);
    log->note(std::move(entry));
  };
}

// Oldest first, after the sequence `after`. The head counts all refusals, so a follower can tell
// whether there are new ones.
Status run_audit(Scope& s) {
  if (s.env.audit == nullptr || s.env.accesses == nullptr)
    return Error(Code::kMethodNotAllowed, "this store records no audit");
  s.out->revision = s.view().revision();
  if (s.op.force()) {
    s.out->created = s.env.accesses->records();
    s.out->items = s.env.accesses->after(s.op.after(), kAccessPageBytes);
    return {};
  }
  s.out->count = s.env.audit->dropped();
  s.out->head = Revision(s.env.audit->total());
  for (const AuditEntry* e : s.env.audit->after(s.op.after(), kAuditPage))
    s.out->refusals.push_back(*e);
  return {};
}

}  // namespace kubus::store

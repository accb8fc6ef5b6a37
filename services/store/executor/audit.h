// Decides which refusals are recorded, and with which message.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "services/store/audit/audit_log.h"
#include "services/store/intake/incoming.h"

namespace kubus::wire {
struct Operation;
struct Request;
}  // namespace kubus::wire

namespace kubus::store {

struct Scope;

// Returns the source that the sender claims, as printable text of limited length.
std::string source_of(const wire::Request& request);

// Records a refused operation. A full store, timeouts and conflicts don't count; of reads only
// forbidden ones do.
void note_refusal(AuditLog& log, const Incoming& incoming, const wire::Operation& op,
                  const Error& why, const bus::Ports& ports);

// Records that a permitted write breaks the rules that its namespace audits.
void note_violation(const Scope& s, std::string_view name, std::string message);
// Returns a function that does the same, also after the operation has ended.
std::function<void(std::string)> violation_recorder(const Scope& s, std::string_view name);

}  // namespace kubus::store

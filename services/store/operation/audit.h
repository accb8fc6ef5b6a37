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
// forbidden ones do. `safe_text` replaces a message that may quote values.
void note_refusal(AuditLog& log, const Incoming& incoming, const wire::Operation& op,
                  const Error& why, const bus::Ports& ports, std::string_view safe_text = "");

// Returns a function which records that a permitted write breaks audited rules. It can be called
// after the operation has ended.
std::function<void(std::string)> violation_recorder(const Scope& s, std::string_view name);

// Answers the verb audit.
Status run_audit(Scope& s);

}  // namespace kubus::store

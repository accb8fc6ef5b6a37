// The records of `kubus audit` as Events of audit.k8s.io/v1, at the level Metadata. The same record
// always gets the same auditID. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/schema/registry.h"

namespace kubus::wire {
struct AccessRecord;
struct Event;
struct Refusal;
}  // namespace kubus::wire

namespace kubus::cli {

boost::json::object audit_event(const wire::Event& change, const schema::Registry& kinds);
// Of its last repetition: each count has another auditID.
boost::json::object audit_event(const wire::Refusal& refusal, const schema::Registry& kinds);
// Precondition: the record's type is Access.
boost::json::object audit_event(const wire::AccessRecord& access, const schema::Registry& kinds);

// What the audit reports about itself.
struct AuditNotice {
  std::string verb;  // "drop", "start" or "stop"
  std::string of;    // "changes", "refusals" or "accesses"
  std::string id;    // distinguishes it from others with these two
  int64_t time_ns = 0;
  std::string message;
};
boost::json::object audit_event(const AuditNotice& notice);

// Returns the verb as Kubernetes' roles name it.
std::string_view kubernetes_verb(const wire::AccessRecord& access);

}  // namespace kubus::cli

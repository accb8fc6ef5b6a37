// Guards, StandingGuards and Releases act with the rights of their writers. The store records the
// writer in such an object's status, which only the controllers can write afterwards. Their
// requests name the object as their source. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <memory>
#include <string>
#include <vector>

#include "services/store/state/batch.h"
#include "services/store/subscriptions/rights.h"

namespace kubus::wire {
struct Operation;
}

namespace kubus::store {

struct GuardedChange {
  ObjectKey key;
  wire::Verb reverse;  // the verb that reverts it
};
// Leaves out what the store adds to a request: CustomKinds, and the first objects of a namespace.
std::vector<GuardedChange> guarded_changes(const std::vector<Revision>& revisions,
                                           const View& view);
// Returns those from firstRevision to lastRevision.
std::vector<Revision> revisions_in(const boost::json::object& status);

// Until the result is destroyed, `user` also has the rights that only the changes from `first` to
// `last` have removed. Roles, bindings and accounts that were changed again count as they are now.
// So do those in other namespaces than `ns`, whose administrators can't see the Guard.
[[nodiscard]] Roles::Loan lend_rights_before(Roles& roles, std::string_view user,
                                             std::string_view ns, Revision first, Revision last);

// The writer of such an object, as the caller of a request that the controllers send for it.
class Delegation {
 public:
  Delegation(ObjectKey delegator, const boost::json::object& spec,
             const boost::json::object& status, const Roles& roles, const View& view);

  const ObjectKey& delegator() const { return delegator_; }
  bool is_guard() const;
  const boost::json::object& recorded() const { return recorded_; }  // as status.writer
  // Returns the same access by the writer.
  Access as_caller(const Access& access) const { return identity_.as_caller(access); }
  // Whether the operation reads or reports the object's own state, with the controllers' rights.
  bool is_own(const schema::KindInfo* kind, const wire::Operation& op) const;
  // Names the writer in the events. Those of a Release are as if its writer had sent them.
  void attribute(Origin* origin) const;

  // See PresentWriter::check().
  Status check_identity(const Roles& roles, const View& view) const;
  // Returns kForbidden if the object may not do this, whatever its writer may do. A read of the
  // object itself has the result of one of the next two functions.
  Status check_operation(wire::Verb verb, const schema::KindInfo* kind,
                         const Authorizer& authorizer, const Roles& roles, const View& view) const;
  // Returns kForbidden if the writer lacks a right that each standing guard needs.
  Status check_standing_rights(const Authorizer& authorizer, const View& view) const;
  // Returns kForbidden if the writer lacks a right that the revert of a Guard needs.
  Status check_revert(const Authorizer& authorizer, const Roles& roles, const View& view) const;
  // Lends the rights that a Guard's own command has removed.
  [[nodiscard]] Roles::Loan lend_former_rights(Roles& roles) const;

 private:
  ObjectKey delegator_;
  boost::json::object recorded_;
  PresentWriter writer_;
  RecordedIdentity identity_;
  std::string source_;  // of a Release's client
  bool is_standing_;    // it is a StandingGuard, or a Guard of one
  std::vector<Revision> revertible_;
};

// Returns kNotFound if the object doesn't exist.
Result<std::shared_ptr<const Delegation>> delegation_of(const ObjectKey& key, const Roles& roles,
                                                        const View& view);

// A write or deletion of such an object.
struct DelegatorWrite {
  ObjectWrite write;
  wire::Verb verb;
  std::string_view subresource;
  bool proposed;           // `write.now` is input
  Revision request_start;  // of the request's first change
  int64_t now_seconds;
  const Origin& origin;
  const Delegation* delegation;  // of the request; null: there is none

  bool is_by_controllers() const { return write.actor == "controllers" && !write.identity; }
};

}  // namespace kubus::store

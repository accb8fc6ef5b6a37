// A Guard reverts the changes of the request that created it, with the rights of that request's
// sender. The store records both in the status, which only the controller can write afterwards.
// Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <memory>

#include "services/store/subscriptions/rights.h"

namespace kubus::store {

// Until the result is destroyed, `user` also has the rights that only the changes from `first` to
// `last` have removed. Roles, bindings and accounts that were changed again count as they are now.
// So do those in other namespaces than `ns`, whose administrators can't see the Guard.
[[nodiscard]] Roles::Loan lend_rights_before(Roles& roles, std::string_view user,
                                             std::string_view ns, Revision first, Revision last);

// The writer of a Guard, as the caller of a request that the controller sends for it.
class GuardWriter {
 public:
  GuardWriter(const boost::json::object& status, const Roles& roles, const View& view);

  std::string_view name() const;
  // Returns the same access by the writer.
  Access as_caller(const Access& access) const { return identity_.as_caller(access); }

  // See PresentWriter::check().
  Status check_identity(const Roles& roles, const View& view) const;
  // Returns kForbidden if the writer lacks a right that the revert needs.
  Status check_revert(const Authorizer& authorizer, const Roles& roles, const View& view) const;
  // Lends the rights that the guarded changes have removed.
  [[nodiscard]] Roles::Loan lend_former_rights(Roles& roles, std::string_view ns) const;

 private:
  PresentWriter writer_;
  RecordedIdentity identity_;
  Revision first_, last_;
};

// Returns kNotFound if the Guard doesn't exist.
Result<std::shared_ptr<const GuardWriter>> writer_of_guard(const ObjectKey& guard,
                                                           const Roles& roles, const View& view);

struct GuardWrite {
  ObjectWrite write;
  wire::Verb verb;
  std::string_view subresource;
  bool proposed;           // `write.now` is input
  Revision request_start;  // of the request's first change
  int64_t now_seconds;
};

// Call for each write and deletion of a Guard, after the fields have their owners. Fills the status
// of a new Guard, and records a confirmation. Returns kForbidden if the writer couldn't revert the
// changes, or if the caller may not change or confirm this Guard.
Status admit_guard(const GuardWrite& guard, const Authorizer& authorizer, const Roles& roles,
                   const View& view);

}  // namespace kubus::store

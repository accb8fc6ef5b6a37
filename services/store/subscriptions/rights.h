// A Subscription has the rights of whoever last wrote its spec, for as long as they have them. The
// store records that writer in the status, and decides with the present roles and users.
#pragma once

#include <flatbuffers/detached_buffer.h>

#include <array>
#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/subscriptions/filter.h"
#include "services/store/auth/authorizer.h"

namespace kubus::store {

// Credentials select the recipient too: many services have one address for all their customers.
inline constexpr std::array kRecipientKeys = {"url", "token", "username", "password",
                                              "http-headers"};
using subscriptions::kChosenByAnnotation;

// A user or an actor in the form of status.writer.
class RecordedIdentity {
 public:
  explicit RecordedIdentity(const boost::json::object& user);
  const wire::Identity& get() const;
  // Returns the same access by this user. It must not outlive this object.
  Access as_caller(Access access) const;

 private:
  flatbuffers::DetachedBuffer buffer_;
  bool is_actor_;
};

// A status.writer with the groups that still count.
class PresentWriter {
 public:
  PresentWriter(const boost::json::object& user, const Roles& roles, const View& view);
  const boost::json::object& get() const { return writer_; }
  // Returns kForbidden if the user was deleted or has expired, its certificate is revoked, or it
  // may no longer be impersonated.
  Status check(const Roles& roles, const View& view) const;
  // Adds to the refusal of an access that a login may cure it, if that is so.
  Status explain(Status access) const;

 private:
  boost::json::object writer_;
  std::string lapse_;  // why groups of a provider don't count; "": all do
};

// Returns the objects of a namespace; "": all.
std::vector<Object> stored_objects(const schema::KindInfo& kind, std::string_view ns,
                                   const View& view);
// Returns the Subscriptions that name the Secret.
std::vector<Object> users_of_secret(std::string_view ns, std::string_view secret, const View& view);

// Checks that the caller of `access` may watch all that a Subscription in `ns` sends.
Status may_watch_all_of(Access access, const boost::json::object& spec, std::string_view ns,
                        const Authorizer& authorizer, const View& view);

// A create, or a change of an object's main resource.
struct ObjectWrite {
  const schema::KindInfo* kind;
  std::string_view ns, name;
  const boost::json::value& old;  // null: a create
  boost::json::value& now;
  std::string_view actor;
  const wire::Identity *identity, *impersonator;  // null: none
  Revision revision;                              // that the write will get
  // The caller as it was recorded, if the controllers act for it.
  const boost::json::object* recorded = nullptr;
};

// Returns the caller in the form of status.writer.
boost::json::object recorded_writer(const ObjectWrite& caller, const View& view);

// Whether the write makes its caller the writer: it sets the spec, or adopts the object.
bool gets_new_writer(const ObjectWrite& write);

// Call for each create and change, after the fields have their owners. Records the writer of a
// Subscription. Returns kForbidden if the writer lacks the Subscription's rights, or if there are
// too many; or if a Secret would direct events elsewhere that the caller may not watch.
// Records in such a Secret who directed them.
Status admit_for_subscriptions(const ObjectWrite& write, const Authorizer& authorizer,
                               const Roles& roles, const View& view);

// The process that runs Subscriptions can get one, and its Secret, only while the writer has the
// rights, and whoever last chose the recipient in the Secret may watch; it does so before each
// delivery. The Get of the Secret names the Subscription, as the label selector subscription=NAME.
// Returns nullopt for all other accesses.
std::optional<Status> authorize_delivery(const Access& access, const Authorizer& authorizer,
                                         const Roles& roles, const View& view);

}  // namespace kubus::store

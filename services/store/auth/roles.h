// What users and service accounts may do, by the roles that are bound to them and by the annotation
// kubus.io/role of service accounts. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/rbac/role_index.h"
#include "services/store/state/view.h"

namespace kubus::wire {
struct Identity;
}

namespace kubus::store {

// The annotation of a ServiceAccount that gives it one of these roles:
//   view           reads its namespace, except Secrets
//   edit           reads and writes its namespace, except service accounts, roles and bindings
//   cluster-admin  everything
constexpr std::string_view kRoleAnnotation = "kubus.io/role";

Subject subject_of(const wire::Identity& identity);

class Credentials;

class Roles {
 public:
  // `credentials` must outlive this object.
  explicit Roles(const schema::Registry& kinds, Credentials* credentials = nullptr)
      : kinds_(kinds), credentials_(credentials) {}
  Roles(const Roles&) = delete;

  // Decides whether a user still counts, and with which groups. Only for a store's own roles.
  const Credentials& credentials() const { return *credentials_; }

  // Decides by the objects that `view` shows. If the access is permitted, `*reason` names the
  // binding; optional.
  bool allows(const Subject& subject, const Attributes& access, const View& view,
              std::string* reason = nullptr) const;
  // All rules that apply to the subject in a namespace, and in the cluster.
  std::vector<PolicyRule> rules(const Subject& subject, std::string_view ns,
                                const View& view) const;
  // The rules of a ClusterRole, or of a Role in `ns`; nullopt if it doesn't exist.
  std::optional<std::vector<PolicyRule>> role(std::string_view kind, std::string_view ns,
                                              std::string_view name, const View& view) const;
  // The rules that a value of the annotation stands for; nullptr if there are none.
  const std::vector<PolicyRule>* annotated(std::string_view value) const;
  // Returns the bindings that `view` shows.
  std::shared_ptr<const RoleIndex> index(const View& view) const;

  // Roles, bindings and service accounts that count in place of the stored ones. Empty: none does.
  using Substitutes = std::map<ObjectKey, Object>;
  using Loan = std::shared_ptr<void>;
  // Until the result is destroyed, allows() also permits `user` what it would with the substitutes.
  // `find` is called at most once, when the stored objects deny an access.
  [[nodiscard]] Loan lend(std::string user, std::function<Substitutes(const View&)> find);

  // An object is about to be written with that revision, in place of any changes that were undone.
  void on_write(const schema::KindInfo& kind, Revision revision);

 private:
  // An index and the revisions at which it is right.
  struct Known {
    uint64_t from = 0, until = 0;
    std::shared_ptr<const RoleIndex> index;
  };
  struct Lent {
    std::string user;
    std::function<Substitutes(const View&)> find;
    std::unique_ptr<Roles> roles;
  };
  bool lent_allows(const Subject& subject, const Attributes& access, const View& view) const;
  const std::vector<PolicyRule>* account_rules(std::string_view user, std::string_view ns,
                                               const View& view) const;

  const schema::Registry& kinds_;
  Credentials* credentials_;
  std::weak_ptr<Lent> lent_;
  Substitutes substitutes_;
  mutable std::vector<Known> known_;  // newest last; up to two: durable state and open batch
  uint64_t last_change_ = 0;          // of a role or binding
  mutable uint64_t kinds_changes_ = 0;
  mutable std::vector<PolicyRule> view_rules_, edit_rules_;  // of the annotation
};

}  // namespace kubus::store

#include "services/store/auth/roles.h"

#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/auth/credentials.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

constexpr std::string_view kAccountPrefix = "system:serviceaccount:";
constexpr const char* kRoleGroup = "rbac.authorization.k8s.io";

const std::vector<std::string>& read_verbs() {
  static const std::vector<std::string> kVerbs = {"get", "list", "watch"};
  return kVerbs;
}

const std::vector<std::string>& all_verbs() {
  static const std::vector<std::string> kVerbs = {"create", "delete", "deletecollection", "get",
                                                  "list",   "patch",  "update",           "watch"};
  return kVerbs;
}

// Whoever writes these could grant any role.
bool grants_roles(const schema::KindInfo& kind) {
  return kind.group == kRoleGroup ||
         (kind.group.empty() && kind.builtin_resource() == "serviceaccounts");
}

PolicyRule rule_for(const schema::KindInfo& kind, bool writes) {
  PolicyRule rule{writes ? all_verbs() : read_verbs(), {kind.group}, {kind.resource}, {}, {}};
  for (const auto& s : kind.subresources) {
    bool reads = s.name == "log" || s.name == "status" || s.name == "scale";
    if (writes || reads) rule.resources.push_back(kind.resource + "/" + s.name);
  }
  return rule;
}

// Calls f for each object of the kind.
template <class F>
void each_object(const View& view, const schema::KindInfo& kind, F f) {
  ListQuery query;
  query.kind = &kind;
  query.limit = 0;
  query.max_work = SIZE_MAX;
  query.sink = [&](const Stored& stored) {
    f(stored.object(kind));
    return true;
  };
  ListPage page;
  // An error means that a past state can't be read any more: then nobody has rights in it.
  (void)view.list(query, &page);
}

}  // namespace

Subject subject_of(const wire::Identity& identity) {
  Subject out{text_of(identity.user()), {}};
  if (identity.groups() == nullptr) return out;
  out.groups.reserve(identity.groups()->size());
  for (const auto* group : *identity.groups()) out.groups.push_back(text_of(group));
  return out;
}

bool Roles::allows(const Subject& subject, const Attributes& access, const View& view,
                   std::string* reason) const {
  if (subject.in_group("system:masters")) return true;
  auto all = index(view);
  if (const BoundRole* role = all->find(subject, access)) {
    if (reason != nullptr) *reason = "RBAC: allowed by " + role->binding;
    return true;
  }
  const auto* own = account_rules(subject.user, access.ns, view);
  bool allowed = own != nullptr && std::any_of(own->begin(), own->end(), [&](const PolicyRule& r) {
                   return permits(r, access);
                 });
  if (allowed && reason != nullptr)
    *reason = "allowed by the annotation " + std::string(kRoleAnnotation);
  return allowed || lent_allows(subject, access, view);
}

Roles::Loan Roles::lend(std::string user, std::function<Substitutes(const View&)> find) {
  auto lent = std::make_shared<Lent>(Lent{std::move(user), std::move(find), nullptr});
  lent_ = lent;
  return lent;
}

bool Roles::lent_allows(const Subject& subject, const Attributes& access, const View& view) const {
  std::shared_ptr<Lent> lent = lent_.lock();
  if (!lent || lent->user != subject.user) return false;
  if (!lent->roles) {
    lent->roles = std::make_unique<Roles>(kinds_);
    lent->roles->substitutes_ = lent->find(view);
  }
  return !lent->roles->substitutes_.empty() && lent->roles->allows(subject, access, view);
}

std::vector<PolicyRule> Roles::rules(const Subject& subject, std::string_view ns,
                                     const View& view) const {
  if (subject.in_group("system:masters")) return all_rules();
  std::vector<PolicyRule> out;
  index(view)->each_rule(subject, ns, [&](const PolicyRule& rule) { out.push_back(rule); });
  if (const auto* own = account_rules(subject.user, ns, view))
    out.insert(out.end(), own->begin(), own->end());
  return out;
}

std::optional<std::vector<PolicyRule>> Roles::role(std::string_view kind, std::string_view ns,
                                                   std::string_view name, const View& view) const {
  auto all = index(view);
  const std::vector<PolicyRule>* found = all->rules(kind, ns, name);
  return found == nullptr ? std::nullopt : std::optional(*found);
}

const std::vector<PolicyRule>* Roles::annotated(std::string_view value) const {
  if (value == "cluster-admin") return &all_rules();
  if (value != "view" && value != "edit") return nullptr;
  if (kinds_changes_ != kinds_.changes()) {
    kinds_changes_ = kinds_.changes();
    view_rules_.clear();
    edit_rules_.clear();
    for (const schema::KindInfo* kind : kinds_.kinds()) {
      if (!kind->stored || !kind->namespaced) continue;
      if (!kind->confidential) view_rules_.push_back(rule_for(*kind, false));
      edit_rules_.push_back(rule_for(*kind, !grants_roles(*kind)));
    }
  }
  return value == "view" ? &view_rules_ : &edit_rules_;
}

// Returns the rules by the account's annotation that apply in `ns`; nullptr if there are none.
const std::vector<PolicyRule>* Roles::account_rules(std::string_view user, std::string_view ns,
                                                    const View& view) const {
  static const schema::KindInfo& kAccounts = schema::builtin_kind("", "serviceaccounts");
  if (!user.starts_with(kAccountPrefix)) return nullptr;
  user.remove_prefix(kAccountPrefix.size());
  size_t colon = user.find(':');
  if (colon == std::string_view::npos) return nullptr;
  std::string_view home = user.substr(0, colon), name = user.substr(colon + 1);
  if (home.size() > kMaxNs || name.empty() || name.size() > kMaxName) return nullptr;
  Stored account = view.find(kAccounts, home, name);
  Object object = account ? account.object(kAccounts) : Object();
  if (!substitutes_.empty()) {
    auto other = substitutes_.find({&kAccounts, std::string(home), std::string(name)});
    if (other != substitutes_.end()) object = other->second;
  }
  if (!object) return nullptr;
  std::string_view value = object.annotation(kRoleAnnotation).value_or("");
  return ns == home || value == "cluster-admin" ? annotated(value) : nullptr;
}

void Roles::on_write(const schema::KindInfo& kind, Revision revision) {
  if (credentials_ != nullptr) credentials_->on_write(kind);
  uint64_t next = revision.value();
  std::erase_if(known_, [&](const Known& k) { return k.from >= next; });
  if (kind.group != kRoleGroup) return;
  last_change_ = next;
  for (Known& k : known_) k.until = std::min(k.until, next);
}

std::shared_ptr<const RoleIndex> Roles::index(const View& view) const {
  constexpr size_t kMaxKnown = 2;
  uint64_t at = view.revision().value();
  for (const Known& k : known_) {
    if (k.from <= at && at < k.until) return k.index;
  }
  // Views behind the last change may differ from each other.
  bool newest = at >= last_change_ && !view.past();
  if (known_.size() >= kMaxKnown) known_.erase(known_.begin());
  auto each = [&](const schema::KindInfo& kind, const auto& f) {
    each_object(view, kind, [&](const Object& object) {
      if (substitutes_.empty() || !substitutes_.contains(object.key())) f(object);
    });
    for (const auto& [key, object] : substitutes_) {
      if (object && *key.kind == kind) f(object);
    }
  };
  known_.push_back({at, newest ? UINT64_MAX : at + 1, std::make_shared<const RoleIndex>(each)});
  return known_.back().index;
}

}  // namespace kubus::store

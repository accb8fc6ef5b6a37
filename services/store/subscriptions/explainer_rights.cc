#include "services/store/subscriptions/explainer_rights.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>

#include "bus/grants.h"
#include "bus/questions.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/common/net/url/url.h"
#include "services/store/auth/credentials.h"
#include "services/store/errors/errors.h"
#include "services/store/state/batch.h"
#include "services/store/subscriptions/rights.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

// Each request of an explanation checks all of them on the store's only executor, and an
// administrator of a namespace can bind any number.
constexpr size_t kMaxCheckedUsers = 1000;

// Finds everybody who can choose the recipient of a Subscription.
class Choosers {
 public:
  Choosers(const Authorizer& authorizer, const Roles& roles, const View& view,
           std::vector<RecordedIdentity>* out)
      : authorizer_(authorizer), roles_(roles), view_(view), out_(out) {}

  Status add_all(const json::object& spec, const std::string& ns) {
    const json::object& target = object_in(spec, "target");
    std::string url = string_in(target, "url");
    if (Object secret =
            find({&schema::builtin_kind("", "secrets"), ns, string_in(target, "secretName")})) {
      json::value whole = codec::to_value(secret.kind(), secret.bytes());
      const json::object& data = object_in(whole, "data");
      add_of_secret(secret, data, spec);
      if (auto plain = codec::from_base64(text_in(data, "url")); plain && url.empty())
        url = as_text(*plain);
    }
    auto parsed = targets::parse_url(url.substr(0, url.find_last_not_of(" \t\r\n") + 1));
    if (parsed) add_of_host(parsed->host);
    if (checked_ <= kMaxCheckedUsers) return {};
    return Error(
        Code::kForbidden,
        fmt::format("more than {} users and groups have roles where the recipient is chosen",
                    kMaxCheckedUsers));
  }

 private:
  Object find(const ObjectKey& key) const {
    if (key.name.empty() || key.name.size() > kMaxName || key.ns.size() > kMaxNs) return {};
    Stored found = view_.find(key);
    return found ? found.object(*key.kind) : Object();
  }

  // The store lets only those change the recipient who may watch all that it gets. The last of them
  // counts even without the right to write: the recipient is still that user's choice.
  void add_of_secret(const Object& secret, const json::object& data, const json::object& spec) {
    if (auto text = secret.annotation(kChosenByAnnotation)) {
      boost::system::error_code malformed;  // then the user has no name and no rights
      json::value user = json::parse(*text, malformed);
      out_->emplace_back(
          PresentWriter(user.is_object() ? user.get_object() : json::object(), roles_, view_)
              .get());
    }
    if (std::ranges::none_of(kRecipientKeys, [&](const char* key) { return data.contains(key); }))
      return;
    for (RecordedIdentity& user : users_in(secret.ns())) {
      if (may_write(user, secret.key()) &&
          may_watch_all_of(user.as_caller({}), spec, secret.ns(), authorizer_, view_))
        out_->push_back(std::move(user));
    }
  }

  void add_of_host(std::string host) {
    constexpr int kMaxAliases = 8;
    for (int i = 0; i < kMaxAliases; ++i) {
      auto key = service_at(host);
      if (!key) return;
      add_of_service(*key);
      Object service = find(*key);
      const auto* spec = service ? service.as<core::v1::Service>()->spec() : nullptr;
      host = spec != nullptr ? string_of(spec->external_name()) : "";
    }
  }

  std::optional<ObjectKey> service_at(const std::string& host) const {
    const schema::KindInfo& services = schema::builtin_kind("", "services");
    std::vector<std::string> labels = split(to_lower(host), '.');
    for (size_t i = labels.size(); i-- > 2;) {
      if (labels[i] == "svc" && labels[i - 1].size() <= kMaxNs)
        return ObjectKey{&services, labels[i - 1], labels[i - 2]};
    }
    auto address = ip::parse_address(host);
    if (!address) return std::nullopt;
    for (const Object& service : stored_objects(services, "", view_)) {
      const auto* spec = service.as<core::v1::Service>()->spec();
      if (spec && std::ranges::count(strings_of(spec->cluster_ips()), ip::text_of(*address)) > 0)
        return service.key();
    }
    return std::nullopt;
  }

  // Any Pod with the right labels becomes a backend.
  void add_of_service(const ObjectKey& service) {
    std::vector<ObjectKey> ways{service};
    for (const char* kind :
         {"endpoints", "endpointslices", "pods", "deployments", "statefulsets", "daemonsets",
          "replicasets", "replicationcontrollers", "jobs", "cronjobs"})
      ways.push_back({schema::builtin_registry().by_user_word(kind), service.ns, service.name});
    for (RecordedIdentity& user : users_in(service.ns)) {
      if (std::ranges::any_of(ways, [&](const ObjectKey& key) { return may_write(user, key); }))
        out_->push_back(std::move(user));
    }
  }

  bool may_write(const RecordedIdentity& user, const ObjectKey& key) const {
    constexpr std::array kVerbs{wire::Verb::Create, wire::Verb::Update, wire::Verb::Patch};
    return std::ranges::any_of(kVerbs, [&](wire::Verb verb) {
      Access access{.verb = verb, .kind = key.kind, .ns = key.ns, .name = key.name};
      return authorizer_.authorize(user.as_caller(access), view_).ok();
    });
  }

  // Has only the groups that follow from the name: those in a certificate are unknown.
  static RecordedIdentity api_user(const std::string& name, json::array groups = {}) {
    groups.emplace_back("system:authenticated");
    if (auto parts = split(name, ':');
        parts.size() == 4 && name.starts_with("system:serviceaccount:")) {
      groups.emplace_back("system:serviceaccounts");
      groups.emplace_back("system:serviceaccounts:" + parts[2]);
    }
    return RecordedIdentity(json::object{{"name", name}, {"groups", std::move(groups)}});
  }

  // Returns everybody who may have rights in the namespace; nobody once they are too many.
  std::vector<RecordedIdentity> users_in(std::string_view ns) {
    auto bindings = roles_.index(view_);
    std::vector<std::string> names = bindings->bound_in(ns, false),
                             groups = bindings->bound_in(ns, true);
    for (const Object& account :
         stored_objects(schema::builtin_kind("", "serviceaccounts"), ns, view_)) {
      if (account.annotation(kRoleAnnotation))
        names.push_back(fmt::format("system:serviceaccount:{}:{}", ns, account.name()));
    }
    checked_ += names.size() + groups.size();
    std::vector<RecordedIdentity> out;
    if (checked_ > kMaxCheckedUsers) return out;
    for (const std::string& name : names) {
      // The default bindings name Kubernetes' own components, which don't run here.
      if (name != "system:kube-controller-manager" && name != "system:kube-scheduler")
        out.push_back(api_user(name));
    }
    for (const std::string& group : groups)
      out.push_back(api_user("a member of " + group, json::array(1, json::value(group))));
    for (const Object& user :
         stored_objects(schema::builtin_kind("kubus.io", "users"), "", view_)) {
      out.emplace_back(json::object{
          {"name", fmt::format("{}{}", bus::kUserActorPrefix, user.name())}, {"actor", true}});
    }
    return out;
  }

  const Authorizer& authorizer_;
  const Roles& roles_;
  const View& view_;
  std::vector<RecordedIdentity>* out_;
  size_t checked_ = 0;
};

class ExplainerRights final : public Authorizer {
 public:
  ExplainerRights(std::unique_ptr<Authorizer> others, const Roles& roles)
      : others_(std::move(others)), roles_(roles) {}

  Status authorize(const Access& access, const View& view) const override;
  bool may_impersonate(std::string_view actor) const override {
    return others_->may_impersonate(actor);
  }
  std::string_view node_of(std::string_view actor) const override {
    return others_->node_of(actor);
  }

 private:
  Status find_readers(std::string_view actor, const View& view) const;

  std::unique_ptr<Authorizer> others_;
  const Roles& roles_;
  // One request can have an access for each of many events, so the latest result is kept: by actor,
  // revision and time.
  mutable std::tuple<std::string, Revision, int64_t> found_for_;
  mutable Status found_;
  mutable std::vector<RecordedIdentity> readers_;
};

Status ExplainerRights::find_readers(std::string_view actor, const View& view) const {
  readers_.clear();
  Error refused(Code::kForbidden, fmt::format("{} is no Subscription with spec.explain", actor));
  std::vector<std::string> parts =
      split(std::string(actor.substr(bus::kExplainerPrefix.size())), '/');
  if (parts.size() != 3 || parts[0].size() > kMaxNs || parts[1].size() > kMaxName) return refused;
  const schema::KindInfo& kind = subscriptions::kind();
  Stored found = view.find(kind, parts[0], parts[1]);
  if (!found) return refused;
  Object subscription = found.object(kind);
  json::value whole = codec::to_value(kind, subscription.bytes());
  const json::object& spec = object_in(whole, "spec");
  if (!flag_in(spec, "explain") || std::to_string(subscription.generation()) != parts[2])
    return refused;
  Access delivery{.actor = subscriptions::kActor, .kind = &kind, .ns = parts[0], .name = parts[1]};
  if (Status s = authorize_delivery(delivery, *others_, roles_, view).value_or(refused); !s)
    return s;
  readers_.emplace_back(
      PresentWriter(object_in(object_in(whole, "status"), "writer"), roles_, view).get());
  return Choosers(*others_, roles_, view, &readers_).add_all(spec, parts[0]);
}

Status ExplainerRights::authorize(const Access& access, const View& view) const {
  if (!access.actor.starts_with(bus::kExplainerPrefix)) return others_->authorize(access, view);
  // A dry run prevents neither of these.
  if (wire::info(access.verb).permission == wire::Permission::kAdminister ||
      wire::is_stream(access.subresource))
    return forbidden(access.actor, attributes_of(access));
  std::tuple now(std::string(access.actor), view.revision(), roles_.credentials().now());
  if (std::exchange(found_for_, now) != now) found_ = find_readers(access.actor, view);
  if (!found_) return found_;
  for (const RecordedIdentity& reader : readers_) {
    if (Status s = others_->authorize(reader.as_caller(access), view); !s) return s;
  }
  return {};
}

}  // namespace

std::unique_ptr<Authorizer> with_explainers(std::unique_ptr<Authorizer> others,
                                            const Roles& roles) {
  return std::make_unique<ExplainerRights>(std::move(others), roles);
}

}  // namespace kubus::store

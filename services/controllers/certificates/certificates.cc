// Approves the requests of kubelets for client certificates, if roles permit it, and deletes old
// requests. Loop thread only.
#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/reconciler.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/certificates/plan.h"
#include "services/controllers/controller.h"
#include "services/controllers/values.h"

namespace kubus::controllers::certificates {

namespace json = boost::json;

namespace {

constexpr std::chrono::minutes kReviewAgain{1};  // a role may be bound meanwhile

// Whether the creator of the request may create the subresource.
json::value review_of(const json::object& spec, std::string_view permission) {
  json::object out{{"user", text_in(spec, "username")},
                   {"resourceAttributes",
                    {{"group", "certificates.k8s.io"},
                     {"resource", "certificatesigningrequests"},
                     {"verb", "create"},
                     {"subresource", permission}}}};
  for (const char* key : {"uid", "groups", "extra"}) {
    if (const json::value* value = spec.if_contains(key)) out[key] = *value;
  }
  return json::object{{"spec", std::move(out)}};
}

bool is_allowed(const Object& review) {
  if (!review) return false;
  json::value value = codec::to_value(review.kind(), review.bytes());
  return flag_in(object_in(value.as_object(), "status"), "allowed");
}

std::string approval(std::string_view permission) {
  const char* what = permission == "selfnodeclient" ? "self kubelet" : "kubelet";
  json::object condition{{"type", "Approved"},
                         {"status", "True"},
                         {"reason", "AutoApproved"},
                         {"message", "Auto approving " + std::string(what) +
                                         " client certificate after SubjectAccessReview."}};
  return json::serialize(
      json::object{{"status", {{"conditions", json::array{std::move(condition)}}}}});
}

}  // namespace

class Certificates : public Controller {
 public:
  explicit Certificates(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(fence);
    pod_cleaner_.set_fence(fence);
  }

 private:
  using Permissions = std::vector<std::string_view>;
  void reconcile(kit::Pass& pass);
  void expire_pod_request(kit::Pass& pass);
  void review(const Object& csr, const json::object& spec, Permissions permissions);

  bus::Ports ports_;
  kit::Client& client_;
  kit::Informer& requests_;
  kit::Reconciler reconciler_;
  kit::Informer& pod_requests_;
  kit::Reconciler pod_cleaner_;
  // By the uid of a request: the permission that its creator has; "" while that is reviewed.
  std::map<std::string, std::string_view, std::less<>> reviews_;
  Lifetime lifetime_;
};

Certificates::Certificates(Shared& shared)
    : ports_(shared.ports),
      client_(shared.client),
      requests_(shared.informers.of("certificates.k8s.io", "certificatesigningrequests")),
      reconciler_(shared.ports, shared.client, {.name = "certificates"}, {&requests_},
                  [this](kit::Pass& pass) { reconcile(pass); }),
      pod_requests_(shared.informers.of("certificates.k8s.io", "podcertificaterequests")),
      pod_cleaner_(shared.ports, shared.client, {.name = "podcertificates"}, {&pod_requests_},
                   [this](kit::Pass& pass) { expire_pod_request(pass); }) {
  pod_requests_.on_change([this](const kit::Informer::Change& c) {
    if (c.now) pod_cleaner_.add(key_of(c.now), revision_of(c));
  });
  requests_.on_change([this](const kit::Informer::Change& c) {
    if (c.now) return reconciler_.add(key_of(c.now), revision_of(c));
    reviews_.erase(std::string(c.before.uid()));
  });
}

void Certificates::reconcile(kit::Pass& pass) {
  Object csr = find(requests_, pass.key());
  if (!csr) return;
  json::value whole = codec::to_value(csr.kind(), csr.bytes(), {}, patch::FieldsForm::kOpaque);
  Plan next = plan(whole.as_object(), ports_.clock.wall_seconds());
  if (next.remove) return pass.remove(csr.key(), csr.uid());
  pass.again_after(std::chrono::seconds(next.remove_in));
  if (next.permissions.empty()) return;
  auto known = reviews_.find(csr.uid());
  if (known == reviews_.end()) {
    review(csr, object_in(whole.as_object(), "spec"), std::move(next.permissions));
  } else if (!known->second.empty()) {
    pass.merge_patch(csr.key(), approval(known->second), "approval", csr.uid(), csr.revision());
  }
}

void Certificates::expire_pod_request(kit::Pass& pass) {
  constexpr std::chrono::minutes kPodRequestLifetime{15};
  const Object request = find(pod_requests_, pass.key());
  if (!request || request.terminating()) return;
  const std::chrono::seconds age(ports_.clock.wall_seconds() -
                                 request.meta().creation_timestamp().value_or(0));
  if (age >= kPodRequestLifetime) return pass.remove(request.key(), request.uid());
  pass.again_after(kPodRequestLifetime - age);
}

// Reviews one permission after the other until the creator of the request has one.
void Certificates::review(const Object& csr, const json::object& spec, Permissions permissions) {
  std::string_view permission = permissions.front();
  permissions.erase(permissions.begin());
  reviews_[std::string(csr.uid())] = "";
  const schema::KindInfo& reviews =
      schema::builtin_kind("authorization.k8s.io", "subjectaccessreviews");
  client_.create(reviews, "", review_of(spec, permission), {},
                 lifetime_.bind([=, this](const Result<Object>& answer) {
                   if (!requests_.find("", csr.name())) return;
                   bool allowed = answer && is_allowed(*answer);
                   if (!allowed && !permissions.empty()) return review(csr, spec, permissions);
                   if (allowed) {
                     reviews_[std::string(csr.uid())] = permission;
                   } else {
                     reviews_.erase(std::string(csr.uid()));
                   }
                   reconciler_.add(key_of(csr), {}, allowed ? bus::Duration() : kReviewAgain);
                 }));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Certificates>(shared);
}

}  // namespace kubus::controllers::certificates

#include "services/store/admission/webhooks/webhook.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "bus/actors.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/store/admission/policies/conditions.h"
#include "services/store/admission/webhooks/webhook_answer.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/scope.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

std::string review_version_of(const json::object& webhook) {
  for (const json::value& version : array_in(webhook, "admissionReviewVersions")) {
    if (version == "v1" || version == "v1beta1") return std::string(version.get_string());
  }
  return "v1";
}

// For messages.
std::string webhook_url(const json::object& config) {
  const json::object& service = object_in(config, "service");
  if (service.empty()) return string_in(config, "url");
  return fmt::format("https://{}.{}.svc:{}{}", text_in(service, "name"),
                     text_in(service, "namespace"), number_in(service, "port"),
                     text_in(service, "path"));
}

// Namespaces and names.
using WebhookServices = std::set<std::pair<std::string, std::string>>;

std::vector<json::value> webhook_configurations(const schema::KindInfo& kind, const View& view) {
  std::vector<json::value> out;
  ListPage page;
  if (!view.list({.kind = &kind, .limit = 0}, &page)) return out;
  for (const Stored& stored : page.items) out.push_back(codec::to_value(kind, stored.bytes.view()));
  return out;
}

const schema::KindInfo& configuration_kind(Phase phase) {
  return schema::builtin_kind("admissionregistration.k8s.io",
                              phase == Phase::kMutate ? "mutatingwebhookconfigurations"
                                                      : "validatingwebhookconfigurations");
}

// Returns the Services of the webhooks of both phases.
WebhookServices webhook_services(const View& view) {
  WebhookServices out;
  for (Phase phase : {Phase::kMutate, Phase::kValidate}) {
    for (const json::value& configuration :
         webhook_configurations(configuration_kind(phase), view)) {
      for (const json::value& webhook : array_in(configuration, "webhooks")) {
        const json::object& service = object_in(object_in(webhook, "clientConfig"), "service");
        if (!service.empty()) out.emplace(text_in(service, "namespace"), text_in(service, "name"));
      }
    }
  }
  return out;
}

class Webhook final : public Reviewer {
 public:
  Webhook(Phase phase, WebhookId id, const json::object& webhook,
          const std::shared_ptr<WebhookCalls>& calls,
          std::shared_ptr<const WebhookServices> services)
      : phase_(phase),
        id_(std::move(id)),
        matcher_(Matcher::of_webhook(webhook)),
        conditions_(id_.name, webhook),
        client_config_(json::serialize(object_in(webhook, "clientConfig"))),
        url_(webhook_url(object_in(webhook, "clientConfig"))),
        version_(review_version_of(webhook)),
        timeout_(number_in(webhook, "timeoutSeconds", 10)),
        ignore_(text_in(webhook, "failurePolicy") == "Ignore"),
        reinvoked_(text_in(webhook, "reinvocationPolicy") == "IfNeeded"),
        calls_(calls),
        services_(std::move(services)) {}

  std::string name() const override { return phrase::kWebhook + in_quotes(id_.name); }
  bool reinvoked() const override { return reinvoked_; }
  const schema::KindInfo* match(const Target& target,
                                const schema::Registry& kinds) const override {
    return configures_admission(target.kind) ? nullptr : matcher_.match(target, kinds);
  }
  bool selects(const Labelled& request) const override { return matcher_.selects(request); }

  void review(Scope& s, std::shared_ptr<const Review> review, Done done) const override {
    if (locates_webhook(s, *review)) return done({.skipped = true});
    conditions_.evaluate(s, review, [this, review, done = std::move(done)](Result<bool> holds) {
      if (holds && *holds) return call(review, done);
      Decision decision{.skipped = true};
      if (!holds && holds.error().code == Code::kTooManyRequests) {
        decision.denial = holds.error();
      } else if (!holds && !ignore_) {
        decision.denial = Error(Code::kForbidden, fmt::format("a match condition of {} failed: {}",
                                                              name(), holds.error().message));
        decision.denial->causes.push_back({"", decision.denial->message, ""});
      }
      done(std::move(decision));
    });
  }

 private:
  // Whether the controllers write the endpoints of a webhook's Service. A webhook whose Pods have
  // new addresses, as after a reboot, can't be called until then.
  bool locates_webhook(const Scope& s, const Review& review) const {
    const bus::ActorInfo* actor = bus::find_actor(s.caller.actor);
    if (review.kind->builtin_resource() != "endpointslices" || s.caller.identity != nullptr ||
        actor == nullptr || actor->name != "controllers")
      return false;
    const json::value& slice = review.object.is_null() ? review.old_object : review.object;
    const json::object& labels = object_in(object_in(slice, "metadata"), "labels");
    return services_->contains(
        {std::string(s.ns), string_in(labels, "kubernetes.io/service-name")});
  }

  // Joins texts, so that the objects aren't copied.
  std::string body_of(const Review& review, std::string_view uid) const {
    std::string request = json::serialize(review.request);
    return fmt::format(
        R"({{"kind":"AdmissionReview","apiVersion":"admission.k8s.io/{}","request":{{"uid":"{}",)"
        R"("object":{},"oldObject":{},{}}})",
        version_, uid, json::serialize(review.object), json::serialize(review.old_object),
        std::string_view(request).substr(1));
  }

  void call(std::shared_ptr<const Review> review, Done done) const {
    std::shared_ptr<WebhookCalls> calls = calls_.lock();
    if (!calls) return;  // the store has ended
    std::string uid = calls->ports().random.uuid();
    calls->call({id_, client_config_, body_of(*review, uid), timeout_},
                [this, &calls = *calls, uid, review,
                 done = std::move(done)](const Result<std::string>& body) {
                  Decision decision;
                  if (Status read = contain([&] { decision = decide(calls, uid, *review, body); });
                      !read) {
                    calls.ports().log.error(name() + ": " + read.error().message);
                    decision.denial = read.error();
                  }
                  done(std::move(decision));
                });
  }

  Decision decide(WebhookCalls& calls, std::string_view uid, const Review& review,
                  const Result<std::string>& body) const {
    Decision failed;
    if (!body && body.error().code == Code::kTooManyRequests) {
      failed.denial = body.error();
      return failed;
    }
    Result<Decision> decision =
        body ? read_webhook_answer({id_.name, uid, version_, phase_, review.object}, *body)
             : Error(Code::kInternal,
                     fmt::format("failed to call webhook: Post \"{}?timeout={}s\": {}", url_,
                                 timeout_.count(), body.error().message));
    calls.note(id_, decision ? "" : decision.error().message, ignore_);
    if (decision) return *std::move(decision);
    if (!ignore_) {
      failed.denial =
          Error(Code::kInternal, fmt::format("Internal error occurred: failed calling {}: {}",
                                             name(), decision.error().message));
    }
    return failed;
  }

  Phase phase_;
  WebhookId id_;
  Matcher matcher_;
  Conditions conditions_;
  std::string client_config_, url_, version_;
  std::chrono::seconds timeout_;
  bool ignore_, reinvoked_;
  std::weak_ptr<WebhookCalls> calls_;
  std::shared_ptr<const WebhookServices> services_;
};

}  // namespace

Reviewers webhook_reviewers(Phase phase, const View& view,
                            const std::shared_ptr<WebhookCalls>& calls, std::set<WebhookId>* ids) {
  const schema::KindInfo& kind = configuration_kind(phase);
  auto services = std::make_shared<const WebhookServices>(webhook_services(view));
  Reviewers out;
  for (const json::value& configuration : webhook_configurations(kind, view)) {
    for (const json::value& webhook : array_in(configuration, "webhooks")) {
      WebhookId id{kind.resource, string_in(object_in(configuration, "metadata"), "name"),
                   string_in(webhook, "name")};
      ids->insert(id);
      out.push_back(
          std::make_shared<Webhook>(phase, std::move(id), webhook.get_object(), calls, services));
    }
  }
  return out;
}

}  // namespace kubus::store

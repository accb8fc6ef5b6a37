// Changes the number of Pods of workloads by their load. The kubelets or aggregated APIs are asked
// for it once in a period, and only while there are autoscalers. Loop thread only.
#include <map>
#include <set>
#include <string>

#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/autoscaling/v1/autoscaling_generated.h"
#include "schemas/autoscaling/v2/autoscaling_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/controllers/autoscaler/plan.h"
#include "services/controllers/controller.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::autoscaler {

namespace json = boost::json;

namespace {

constexpr bus::Duration kPeriod = std::chrono::seconds(15);
// Between a new autoscaler and its first decision: others may follow.
constexpr bus::Duration kSettle = std::chrono::milliseconds(100);

Result<Scale> scale_in(const Result<kit::Answer>& answer, const ObjectKey& target) {
  Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
  if (!status) return status.error();
  const auto* bytes = answer->outcome().object();
  auto object = bytes ? Object::from(target.kind->body_of("scale"),
                                     answer->payload().part({bytes->data(), bytes->size()}))
                      : std::nullopt;
  if (!object) return Error(Code::kInternal, target.str() + " has no scale");
  const auto* scale = object->as<autoscaling::v1::Scale>();
  Scale out{.target = target, .revision = object->revision()};
  if (scale->spec()) out.wanted = scale->spec()->replicas().value_or(0);
  if (scale->status()) {
    out.present = scale->status()->replicas().value_or(0);
    out.selector = string_of(scale->status()->selector());
  }
  return out;
}

json::value spec_of(const Object& object) {
  return codec::part_to_value(object.kind(), object.bytes(), "spec");
}

// Returns a status as it reads after it was stored.
json::object canonical(const schema::KindInfo& kind, const json::object& with_status) {
  auto bytes = codec::from_value(kind, json::value(with_status), nullptr);
  if (!bytes) return {};
  return object_in(codec::to_value(kind, *bytes).as_object(), "status");
}

}  // namespace

class Autoscalers : public Controller {
 public:
  explicit Autoscalers(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override;

 private:
  struct State {
    History history;
    // Of the target; read for the next decision. nullopt: no decision is due.
    std::optional<Result<Scale>> scale;
    Readings readings;  // for the same decision
  };

  void on_change(const kit::Informer::Change& change);
  void measure();
  void on_usage(const std::vector<usage::NodeUsage>& usage);
  void read_scale(const Object& autoscaler);
  void read_adapters(const std::string& key, Result<Scale> scale);
  bool is_aggregated(const std::string& api_service) const;
  void reconcile(kit::Pass& pass);
  std::vector<Object> selected(std::string_view ns, const Result<Scale>& scale) const;
  void write(kit::Pass& pass, const Object& autoscaler, const Scale& scale, const Plan& plan);

  bus::Ports ports_;
  kit::Client& client_;
  kit::Informer& autoscalers_;
  kit::Informer& pods_;
  ObjectIndex& pod_index_;
  kit::Informer& api_services_;
  usage::UsageReader usage_;
  AdapterReader adapters_;
  kit::Recorder recorder_;
  kit::Reconciler reconciler_;
  Loads loads_;  // of the last measurement
  std::map<std::string, State> states_;
  std::unique_ptr<bus::Timer> timer_;  // null: no autoscalers, or another process leads
  bool leads_ = true;
};

Autoscalers::Autoscalers(Shared& shared)
    : ports_(shared.ports),
      client_(shared.client),
      autoscalers_(shared.informers.of("autoscaling", "horizontalpodautoscalers")),
      pods_(shared.informers.of("", "pods")),
      pod_index_(shared.informers.index("", "pods")),
      api_services_(shared.informers.of("apiregistration.k8s.io", "apiservices")),
      usage_(shared.ports, shared.client),
      adapters_(shared.ports, shared.client),
      recorder_(shared.ports, shared.client, {.component = "horizontal-pod-autoscaler"}),
      reconciler_(shared.ports, shared.client, {.name = "autoscaler"}, {&autoscalers_, &pods_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  autoscalers_.on_change([this](const kit::Informer::Change& c) { on_change(c); });
}

void Autoscalers::set_fence(std::optional<kit::Fence> fence) {
  leads_ = fence.has_value();
  reconciler_.set_fence(std::move(fence));
  states_.clear();
  timer_ = leads_ ? ports_.clock.after(kSettle, [this] { measure(); }) : nullptr;
}

// Changes of the status, which are mostly its own, need no decision.
void Autoscalers::on_change(const kit::Informer::Change& change) {
  if (!change.now) {
    states_.erase(key_of(change.before));
  } else if (leads_ && (!change.before || spec_of(change.before) != spec_of(change.now))) {
    timer_ = ports_.clock.after(kSettle, [this] { measure(); });
  }
}

void Autoscalers::measure() {
  timer_.reset();
  if (autoscalers_.all().empty()) return;
  timer_ = ports_.clock.after(pods_.synced() ? kPeriod : kSettle, [this] { measure(); });
  if (!pods_.synced()) return;
  if (is_aggregated("v1beta1.metrics.k8s.io")) return on_usage({});
  std::set<std::string> nodes;
  std::string_view ns;
  for (const auto& [name, autoscaler] : autoscalers_.all()) {
    if (autoscaler.ns() == ns) continue;
    ns = autoscaler.ns();
    for (const Object& pod : pod_index_.selected(ns, {})) {
      if (!node_of(pod).empty()) nodes.emplace(node_of(pod));
    }
  }
  usage_.read({nodes.begin(), nodes.end()},
              [this](const std::vector<usage::NodeUsage>& usage) { on_usage(usage); });
}

void Autoscalers::on_usage(const std::vector<usage::NodeUsage>& usage) {
  constexpr int64_t kMillis = 1000;
  loads_.clear();
  for (const usage::NodeUsage& node : usage) {
    for (const usage::PodUsage& pod : node.pods)
      loads_[{pod.ns, pod.name}] = {pod, node.at_ms / kMillis};
  }
  for (const auto& [name, autoscaler] : autoscalers_.all()) read_scale(autoscaler);
}

void Autoscalers::read_scale(const Object& autoscaler) {
  const auto* spec = autoscaler.as<autoscaling::v2::HorizontalPodAutoscaler>()->spec();
  const auto* ref = spec ? spec->scale_target_ref() : nullptr;
  std::string key = key_of(autoscaler);
  if (ref == nullptr) return;
  std::string_view version = text_of(ref->api_version()), kind_name = text_of(ref->kind());
  const schema::KindInfo* kind = ports_.kinds.by_api_version(version, kind_name);
  auto take = [this, key](Result<Scale> scale) { read_adapters(key, std::move(scale)); };
  if (kind == nullptr || kind->subresource("scale") == nullptr) {
    return take(Error(Code::kNotFound, "no kind \"" + std::string(kind_name) + "\" in \"" +
                                           std::string(version) + "\" can be scaled"));
  }
  ObjectKey target{&ports_.kinds.storage_version(*kind), std::string(autoscaler.ns()),
                   string_of(ref->name())};
  wire::RequestT request = kit::request_for(wire::Verb::Get, target);
  request.operations[0]->subresource = "scale";
  client_.call(std::move(request), [take, target](const Result<kit::Answer>& answer) {
    take(scale_in(answer, target));
  });
}

void Autoscalers::read_adapters(const std::string& key, Result<Scale> scale) {
  Object autoscaler = find(autoscalers_, key);
  if (!autoscaler) return;
  json::value spec = spec_of(autoscaler);
  json::array metrics = scale ? array_in(spec, "metrics") : json::array();
  MetricScope scope{std::string(autoscaler.ns()), scale ? scale->selector : "", ports_.kinds,
                    [this](const std::string& name) { return is_aggregated(name); }};
  adapters_.read(metrics, scope, [this, key, spec, scale](Readings readings) {
    // Another spec has a decision of its own.
    Object now = find(autoscalers_, key);
    if (!now || spec_of(now) != spec) return;
    states_[key].scale = scale;
    states_[key].readings = std::move(readings);
    reconciler_.add(key);
  });
}

bool Autoscalers::is_aggregated(const std::string& api_service) const {
  Object found = api_services_.find("", api_service);
  return found && value_in(spec_of(found), "service").is_object();
}

void Autoscalers::reconcile(kit::Pass& pass) {
  Object autoscaler = find(autoscalers_, pass.key());
  auto state = states_.find(pass.key());
  if (!autoscaler || autoscaler.terminating() || state == states_.end()) return;
  auto scale = std::exchange(state->second.scale, std::nullopt);
  if (!scale) return;
  json::value whole =
      codec::to_value(autoscaler.kind(), autoscaler.bytes(), {}, patch::FieldsForm::kOpaque);
  const json::object& value = whole.as_object();
  Plan next = plan({autoscaler, value, *scale, selected(autoscaler.ns(), *scale), loads_,
                    std::exchange(state->second.readings, {})},
                   &state->second.history, ports_.clock.wall_seconds());
  for (const Plan::Event& e : next.events)
    recorder_.warning(autoscaler, e.reason, e.message, "", pass.cause());
  json::object status{{"status", next.status}};
  bool same = canonical(autoscaler.kind(), status) == object_in(value, "status");
  if (next.replicas) return write(pass, autoscaler, **scale, next);
  if (!same)
    pass.merge_patch(autoscaler.key(), json::serialize(status), "status", autoscaler.uid());
}

std::vector<Object> Autoscalers::selected(std::string_view ns, const Result<Scale>& scale) const {
  auto selector = selectors::LabelSelector::parse(scale ? scale->selector : "");
  if (!selector || selector->everything()) return {};
  return pod_index_.selected(ns, *selector);
}

// The new number and the status that reports it are one transaction.
void Autoscalers::write(kit::Pass& pass, const Object& autoscaler, const Scale& scale,
                        const Plan& plan) {
  int64_t replicas = *plan.replicas, change = replicas - scale.wanted;
  kit::WriteOptions to_scale, to_status;
  to_scale.subresource = "scale";
  to_scale.revision = scale.revision;
  to_status.subresource = "status";
  to_status.uid = autoscaler.uid();
  std::string patch = json::serialize(json::object{{"spec", {{"replicas", replicas}}}});
  auto request = kit::merge_patch_request(scale.target, patch, to_scale);
  auto report = kit::merge_patch_request(
      autoscaler.key(), json::serialize(json::object{{"status", plan.status}}), to_status);
  request.operations.push_back(std::move(report.operations.front()));
  request.atomic = true;
  auto then = [this, autoscaler, replicas, change, reason = plan.reason,
               cause = pass.cause()](const Result<kit::Answer>& answer) {
    Status done = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    std::string what = "New size: " + std::to_string(replicas) + "; reason: " + reason;
    if (!done) {
      return recorder_.warning(autoscaler, "FailedRescale",
                               what + "; error: " + done.error().message, "", cause);
    }
    states_[key_of(autoscaler)].history.changes.push_back({ports_.clock.wall_seconds(), change});
    recorder_.normal(autoscaler, "SuccessfulRescale", what, "", cause);
  };
  pass.send(std::move(request), std::move(then));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Autoscalers>(shared);
}

}  // namespace kubus::controllers::autoscaler

#include "services/controllers/pod_control.h"

#include "bus/kit/requests.h"
#include "services/controllers/batched_creates.h"
#include "services/controllers/owners.h"
#include "services/controllers/values.h"

namespace kubus::controllers {
namespace {

namespace json = boost::json;

constexpr size_t kPodSuffix = 5;
constexpr size_t kMaxPodPrefix = 253 - kPodSuffix;

// At most as long as a name may be with its random suffix.
std::string pod_name_prefix(const Object& owner) {
  return std::string(owner.name()).substr(0, kMaxPodPrefix - 1) + "-";
}

// Names the Pod by its prefix, as Kubernetes does. The next attempt has another random name, and a
// status that changes with each attempt would start the next one at once.
std::string without_random_part(std::string message, const Object& owner, const std::string& name) {
  size_t at = message.find(name);
  std::string prefix = pod_name_prefix(owner);
  bool random = name.starts_with(prefix) && name.size() == prefix.size() + kPodSuffix;
  return random && at != message.npos ? message.replace(at, name.size(), prefix) : message;
}

}  // namespace

json::object pod_from_template(const Object& owner, const json::object& pod_template,
                               const std::string& name) {
  const json::object& from = object_in(pod_template, "metadata");
  json::object meta = {{"name", name},
                       {"generateName", pod_name_prefix(owner)},
                       {"ownerReferences", json::array{controller_ref(owner)}}};
  for (const char* part : {"labels", "annotations", "finalizers"}) {
    if (const json::value* v = from.if_contains(part)) meta[part] = *v;
  }
  return {{"metadata", std::move(meta)}, {"spec", object_in(pod_template, "spec")}};
}

PodControl::PodControl(Shared& shared, kit::Recorder& recorder,
                       std::function<void(const std::string&)> on_change)
    : ports_(shared.ports),
      recorder_(recorder),
      on_change_(std::move(on_change)),
      pods_(schema::builtin_kind("", "pods")) {}

std::optional<PodFailure> PodControl::failure(const std::string& key) const {
  auto at = failures_.find(key);
  return at == failures_.end() ? std::nullopt : std::optional(at->second);
}

void PodControl::create(kit::Pass& pass, const Object& owner, size_t count, const MakePod& pod) {
  if (failures_.contains(pass.key())) count = std::min<size_t>(count, 1);
  BatchedCreates batch(pass, pods_, owner.ns(),
                       [this, owner, cause = pass.cause()](const std::vector<std::string>& names,
                                                           const Result<kit::Answer>& a) {
                         on_answer(owner, cause, names, true, a);
                       });
  for (size_t i = 0; i < count; ++i) {
    if (Status ok = batch.add(pod(i)); !ok)
      return set_failure(owner, PodFailure{"FailedCreate", ok.error().message});
  }
  batch.send();
}

std::string PodControl::random_name(const Object& owner) const {
  return pod_name_prefix(owner) + ports_.random.suffix(kPodSuffix);
}

void PodControl::remove(kit::Pass& pass, const Object& owner, const std::vector<Object>& pods) {
  for (size_t from = 0; from < pods.size(); from += kMaxBatch) {
    wire::RequestT request;
    std::vector<std::string> names;
    for (size_t i = from; i < std::min(pods.size(), from + kMaxBatch); ++i) {
      kit::WriteOptions options;
      options.uid = pods[i].uid();
      auto one = kit::delete_request(pods[i].key(), std::nullopt, options);
      request.operations.push_back(std::move(one.operations.front()));
      names.emplace_back(pods[i].name());
    }
    pass.send(std::move(request),
              [this, owner, cause = pass.cause(), names = std::move(names)](
                  const Result<kit::Answer>& a) { on_answer(owner, cause, names, false, a); });
  }
}

// Records an Event for each operation, and the first failure for the owner's status.
void PodControl::on_answer(const Object& owner, const kit::Cause& cause,
                           const std::vector<std::string>& names, bool created,
                           const Result<kit::Answer>& answer) {
  if (!answer) return;
  std::optional<PodFailure> failure;
  for (size_t i = 0; i < names.size(); ++i) {
    Status ok = kit::status_of(answer->outcome(i));
    if (ok) {
      recorder_.normal(owner, created ? "SuccessfulCreate" : "SuccessfulDelete",
                       (created ? "Created pod: " : "Deleted pod: ") + names[i], "", cause);
      continue;
    }
    bool already_deleted = !created && ok.error().code == Code::kNotFound;
    if (already_deleted || failure) continue;
    failure = PodFailure{created ? "FailedCreate" : "FailedDelete",
                         without_random_part(ok.error().message, owner, names[i])};
    recorder_.warning(owner, failure->reason,
                      (created ? "Error creating: " : "Error deleting: ") + failure->message, "",
                      cause);
  }
  set_failure(owner, std::move(failure));
}

void PodControl::set_failure(const Object& owner, std::optional<PodFailure> failure) {
  std::string key = key_of(owner);
  bool had = failures_.contains(key);
  if (failure) {
    failures_[key] = *std::move(failure);
  } else {
    failures_.erase(key);
  }
  if (had != failures_.contains(key)) on_change_(key);
}

}  // namespace kubus::controllers

// Runs the Pods of Jobs until enough of them succeeded or too many failed, and deletes finished
// Jobs after their time to live. Loop thread only.
#include <string>

#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "services/controllers/batched_creates.h"
#include "services/controllers/controller.h"
#include "services/controllers/cronjob/outcomes.h"
#include "services/controllers/job/job_pods.h"
#include "services/controllers/job/plan.h"
#include "services/controllers/job/verdict.h"
#include "services/controllers/owners.h"
#include "services/controllers/pod_control.h"
#include "services/controllers/pod_owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::job {

namespace json = boost::json;

namespace {

constexpr std::string_view kManager = "kubernetes.io/job-controller";
constexpr size_t kPodSuffix = 5;
constexpr size_t kMaxOrphans = 256;  // with writes in flight
constexpr bus::Duration kGatherTimePerPod = std::chrono::microseconds(100);
constexpr bus::Duration kMaxGatherTime = std::chrono::milliseconds(50);

void add_finalizer_patch(wire::RequestT* request, const Object& pod, bool add) {
  const char* field = add ? "finalizers" : "$deleteFromPrimitiveList/finalizers";
  json::object patch{{"metadata", json::object{{field, json::array{kTracking}}}}};
  kit::WriteOptions options;
  options.uid = pod.uid();
  auto one = kit::merge_patch_request(pod.key(), json::serialize(patch), options);
  one.operations.front()->patch_type = wire::PatchType::Strategic;
  request->operations.push_back(std::move(one.operations.front()));
}

void send_finalizer_patches(kit::Pass& pass, const std::vector<Object>& pods, bool add) {
  for (size_t from = 0; from < pods.size(); from += kMaxBatch) {
    wire::RequestT request;
    for (size_t i = from; i < std::min(pods.size(), from + kMaxBatch); ++i)
      add_finalizer_patch(&request, pods[i], add);
    pass.send(std::move(request));
  }
}

// The store generates the selector; objects of other origin may lack it.
void complete_selector(const Object& job, json::object* value) {
  json::value& spec = (*value)["spec"];
  if (!spec.is_object() || spec.get_object().if_contains("selector")) return;
  spec.get_object()["selector"] =
      json::object{{"matchLabels", json::object{{kControllerUid, job.uid()}}}};
}

}  // namespace

class Jobs : public Controller {
 public:
  explicit Jobs(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(fence);
    orphans_.set_fence(std::move(fence));
  }

 private:
  void on_job(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void wake(const std::string& key, Revision revision, bus::Duration delay);
  Object job_of(const Object& pod) const;
  void reconcile(kit::Pass& pass);
  void reconcile_orphan(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& job, const Plan& plan);
  void create_pods(kit::Pass& pass, const Object& job, const std::vector<json::object>& pods);
  void write_status(kit::Pass& pass, const Object& job, const Plan& plan);

  bus::Ports ports_;
  kit::Informer& jobs_;
  kit::Informer& cron_jobs_;
  kit::Informer& pods_;
  ObjectIndex& index_;  // of Pods
  kit::Recorder recorder_;
  PodControl pod_control_;
  kit::Reconciler reconciler_, orphans_;  // by Job, by Pod
  PodOwners owners_;
};

Jobs::Jobs(Shared& shared)
    : ports_(shared.ports),
      jobs_(shared.informers.of("batch", "jobs")),
      cron_jobs_(shared.informers.of("batch", "cronjobs")),
      pods_(shared.informers.of("", "pods")),
      index_(shared.informers.index("", "pods")),
      recorder_(shared.ports, shared.client, {.component = "job-controller"}),
      pod_control_(shared, recorder_, [this](const std::string& key) { reconciler_.add(key); }),
      reconciler_(shared.ports, shared.client, {.name = "job"}, {&jobs_, &cron_jobs_, &pods_},
                  [this](kit::Pass& pass) { reconcile(pass); }),
      orphans_(shared.ports, shared.client, {.name = "job-orphans", .at_once = kMaxOrphans},
               {&jobs_, &pods_}, [this](kit::Pass& pass) { reconcile_orphan(pass); }),
      owners_(shared, jobs_, [this](const std::string& key, const PodOwners::News& news) {
        wake(key, news.revision, news.delay);
      }) {
  jobs_.on_change([this](const kit::Informer::Change& c) { on_job(c); });
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
}

// ---- events ----

void Jobs::on_job(const kit::Informer::Change& change) {
  if (change.now || !change.before) return;
  pod_control_.forget(key_of(change.before));
  for (const Object& pod : index_.owned_by(change.before.uid()))
    orphans_.add(key_of(pod), revision_of(change));
}

void Jobs::on_pod(const kit::Informer::Change& change) {
  if (!change.now) return;
  Object job = job_of(change.now);
  if (!job) {
    if (tracked(change.now)) orphans_.add(key_of(change.now), revision_of(change));
    return;
  }
  bool restarted = change.before && total_restarts(change.before) != total_restarts(change.now);
  if (restarted) reconciler_.add(key_of(job), revision_of(change));
}

// A pass reads all Pods of the Job, so a large one waits for news of several.
void Jobs::wake(const std::string& key, Revision revision, bus::Duration delay) {
  Object job = find(jobs_, key);
  bus::Duration gather = kGatherTimePerPod * (job ? index_.count_of(job.uid()) : 0);
  reconciler_.add(key, revision, std::max(delay, std::min(gather, kMaxGatherTime)));
}

Object Jobs::job_of(const Object& pod) const {
  std::string key = controller_key(pod, *jobs_.options().kind);
  Object job = key.empty() ? Object() : find(jobs_, key);
  return job && job.uid() == controller_of(pod).uid ? job : Object();
}

// ---- actions ----

// No Job will count this Pod, so its finalizer would keep it forever. A Pod whose Job was deleted
// keeps it until the garbage collector has confirmed that: this cache may be behind.
void Jobs::reconcile_orphan(kit::Pass& pass) {
  Object pod = find(pods_, pass.key());
  if (!pod || !tracked(pod) || job_of(pod)) return;
  if (controller_of(pod) && !pod.terminating()) return;
  wire::RequestT request;
  add_finalizer_patch(&request, pod, false);
  request.operations.front()->precondition_revision = pod.revision().value();
  pass.send(std::move(request));
}

void Jobs::reconcile(kit::Pass& pass) {
  Object job = find(jobs_, pass.key());
  if (!job) return;
  json::value whole = codec::to_value(job.kind(), job.bytes(), {}, patch::FieldsForm::kOpaque);
  json::object& value = whole.as_object();
  std::string_view manager = text_in(object_in(value, "spec"), "managedBy");
  if (!manager.empty() && manager != kManager) return;
  complete_selector(job, &value);
  bool finished = finished_at(object_in(value, "status")).has_value();
  auto pods =
      owners_.claim(pass, job, value, [&](const Object& pod) { return !finished && active(pod); });
  if (!pods) return;
  bool creation_fails = pod_control_.failure(pass.key()).has_value();
  act(pass, job, plan({job, value, *std::move(pods), creation_fails}, ports_.clock.wall_seconds()));
}

void Jobs::act(kit::Pass& pass, const Object& job, const Plan& plan) {
  if (plan.expired) {
    const std::string owner = controller_key(job, *cron_jobs_.options().kind);
    if (!owner.empty() && cronjob::awaits_outcome(find(cron_jobs_, owner), job))
      return pass.again_after(std::chrono::seconds(1));
    kit::WriteOptions options;
    options.uid = job.uid();
    options.revision = job.revision();
    auto request = kit::delete_request(job.key(), std::nullopt, options);
    request.operations.front()->propagation = wire::Propagation::Foreground;
    return pass.send(std::move(request));
  }
  if (!plan.create.empty()) create_pods(pass, job, plan.create);
  if (!plan.remove.empty()) pod_control_.remove(pass, job, plan.remove);
  if (!plan.withdraw.empty()) {
    send_finalizer_patches(pass, plan.withdraw, false);
    pod_control_.remove(pass, job, plan.withdraw);
  }
  send_finalizer_patches(pass, plan.track, true);
  write_status(pass, job, plan);
  if (plan.retry_in) pass.again_after(std::chrono::seconds(*plan.retry_in));
}

void Jobs::create_pods(kit::Pass& pass, const Object& job, const std::vector<json::object>& pods) {
  pod_control_.create(pass, job, pods.size(), [&](size_t i) {
    json::object pod = pods[i];
    json::object& meta = pod["metadata"].as_object();
    meta["name"] = std::string(text_in(meta, "generateName")) + ports_.random.suffix(kPodSuffix);
    return pod;
  });
}

void Jobs::write_status(kit::Pass& pass, const Object& job, const Plan& plan) {
  if (plan.release.empty() && !plan.urgent) {
    if (!plan.status_patch.empty())
      pass.tell_status(job.key(), plan.status_patch, false, job.uid(), job.revision());
    return;
  }
  wire::RequestT request;
  if (!plan.status_patch.empty()) {
    kit::WriteOptions options;
    options.subresource = "status";
    options.uid = job.uid();
    options.revision = job.revision();
    request = kit::merge_patch_request(job.key(), plan.status_patch, options);
  }
  for (const Object& pod : plan.release) add_finalizer_patch(&request, pod, false);
  request.atomic = true;
  pass.send(std::move(request), [this, job, events = plan.events,
                                 cause = pass.cause()](const Result<kit::Answer>& answer) {
    if (!answer || !kit::status_of(answer->outcome(0))) return;
    for (const Plan::Event& e : events) {
      recorder_.record(e.warning ? kit::Recorder::Type::kWarning : kit::Recorder::Type::kNormal,
                       job, e.reason, e.message, "", cause);
    }
  });
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Jobs>(shared);
}

}  // namespace kubus::controllers::job

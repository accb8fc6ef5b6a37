// Starts the Jobs of CronJobs by their schedules, and deletes old ones. Loop thread only.
#include <chrono>
#include <map>
#include <string>

#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "services/controllers/controller.h"
#include "services/controllers/cronjob/plan.h"
#include "services/controllers/owners.h"
#include "services/controllers/values.h"

namespace kubus::controllers::cronjob {

namespace json = boost::json;

namespace {

constexpr bus::Duration kClockCheck = std::chrono::seconds(10);
constexpr bus::Duration kClockJump = std::chrono::seconds(1);
// A webhook may be restarting.
constexpr bus::Duration kMaxRefusal = std::chrono::seconds(30);

}  // namespace

class CronJobs : public Controller {
 public:
  explicit CronJobs(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_job(const kit::Informer::Change& change);
  void check_clock();
  void reconcile(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& cron_job, const Plan& plan);
  void write(kit::Pass& pass, const Object& cron_job, const Plan& plan);
  void note_refusal(const Object& cron_job, const std::string& job);
  void record(const Object& cron_job, const cron::FailedRun& run);
  const Result<cron::TimeZone>& zone_named(const std::string& name);

  bus::Ports ports_;
  kit::Client& client_;
  kit::Informer& cron_jobs_;
  kit::Informer& jobs_;
  ObjectIndex& index_;  // of Jobs
  kit::Recorder recorder_;
  kit::Reconciler reconciler_;
  std::map<std::string, Result<cron::TimeZone>> zones_;  // that were found
  struct Refusal {
    std::string job;
    std::optional<bus::Instant> since;  // not set once it is recorded
  };
  std::map<std::string, Refusal> refusals_;  // the latest, by the key of the CronJob
  bus::Duration wall_lead_{};                // of the wall clock over the monotonic one
  std::unique_ptr<bus::Timer> clock_timer_;
};

CronJobs::CronJobs(Shared& shared)
    : ports_(shared.ports),
      client_(shared.client),
      cron_jobs_(shared.informers.of("batch", "cronjobs")),
      jobs_(shared.informers.of("batch", "jobs")),
      index_(shared.informers.index("batch", "jobs")),
      recorder_(shared.ports, shared.client, {.component = "cronjob-controller"}),
      reconciler_(shared.ports, shared.client, {.name = "cronjob"}, {&cron_jobs_, &jobs_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  cron_jobs_.on_change([this](const kit::Informer::Change& c) {
    if (c.now) reconciler_.add(key_of(c.now), revision_of(c));
    if (!c.now && c.before) refusals_.erase(key_of(c.before));
  });
  jobs_.on_change([this](const kit::Informer::Change& c) { on_job(c); });
  check_clock();
}

void CronJobs::on_job(const kit::Informer::Change& change) {
  for (const Object& job : {change.before, change.now}) {
    std::string key = job ? controller_key(job, *cron_jobs_.options().kind) : "";
    if (!key.empty()) reconciler_.add(key, revision_of(change));
  }
}

// Timers follow the monotonic clock, schedules the wall clock: after a jump, all are due for a
// look.
void CronJobs::check_clock() {
  clock_timer_ = ports_.clock.after(kClockCheck, [this] { check_clock(); });
  bus::Duration lead(ports_.clock.wall_ns() - ports_.clock.now().ns);
  bool jumped = std::chrono::abs(lead - wall_lead_) > kClockJump;
  wall_lead_ = lead;
  if (!jumped) return;
  for (const auto& [name, cron_job] : cron_jobs_.all()) reconciler_.add(key_of(cron_job));
}

const Result<cron::TimeZone>& CronJobs::zone_named(const std::string& name) {
  auto known = zones_.find(name);
  if (known != zones_.end() && known->second) return known->second;
  auto zone = name.empty() ? Result<cron::TimeZone>(cron::TimeZone()) : cron::TimeZone::load(name);
  return zones_.insert_or_assign(name, std::move(zone)).first->second;
}

void CronJobs::reconcile(kit::Pass& pass) {
  Object cron_job = find(cron_jobs_, pass.key());
  if (!cron_job) return;
  json::value whole =
      codec::to_value(cron_job.kind(), cron_job.bytes(), {}, patch::FieldsForm::kOpaque);
  const json::object& value = whole.as_object();
  const auto& zone = zone_named(std::string(text_in(object_in(value, "spec"), "timeZone")));
  auto find_job = [&](const std::string& name) { return jobs_.find(cron_job.ns(), name); };
  act(pass, cron_job,
      plan({cron_job, value, zone, index_.owned_by(cron_job.uid()), find_job},
           ports_.clock.wall_seconds()));
}

void CronJobs::act(kit::Pass& pass, const Object& cron_job, const Plan& plan) {
  for (const Object& job : plan.remove) {
    pass.remove(job.key(), job.uid());
    recorder_.normal(cron_job, "SuccessfulDelete", "Deleted job " + std::string(job.name()), "",
                     pass.cause());
  }
  for (const Plan::Event& e : plan.events) {
    recorder_.record(e.warning ? kit::Recorder::Type::kWarning : kit::Recorder::Type::kNormal,
                     cron_job, e.reason, e.message, "", pass.cause());
  }
  if (!plan.status_patch.empty()) write(pass, cron_job, plan);
  if (plan.failed_run) record(cron_job, *plan.failed_run);
  for (const std::optional<int64_t>& time : {plan.next_start, plan.overdue_at}) {
    if (time) pass.again_after(std::chrono::seconds(*time) - bus::Duration(ports_.clock.wall_ns()));
  }
}

// The Job and lastScheduleTime change in one transaction, so each start happens once.
void CronJobs::write(kit::Pass& pass, const Object& cron_job, const Plan& plan) {
  kit::WriteOptions options;
  options.subresource = "status";
  options.uid = cron_job.uid();
  options.revision = cron_job.revision();
  auto request = kit::merge_patch_request(cron_job.key(), plan.status_patch, options);
  if (!plan.start) return pass.send(std::move(request));
  std::string name(text_in(object_in(*plan.start, "metadata"), "name"));
  auto create = kit::create_request(*jobs_.options().kind, cron_job.ns(), *plan.start, {});
  if (!create) return recorder_.warning(cron_job, "FailedCreate", create.error().message);
  request.operations.push_back(std::move(create->operations.front()));
  request.atomic = true;
  pass.send(std::move(request), [this, cron_job, name,
                                 cause = pass.cause()](const Result<kit::Answer>& answer) {
    if (!answer) return;
    Status ok = kit::status_of(answer->outcome(1));
    if (!ok && ok.error().code != Code::kConflict) note_refusal(cron_job, name);
    if (ok) return recorder_.normal(cron_job, "SuccessfulCreate", "Created job " + name, "", cause);
    recorder_.warning(cron_job, "FailedCreate", "Error creating job: " + ok.error().message, "",
                      cause);
  });
}

void CronJobs::note_refusal(const Object& cron_job, const std::string& job) {
  Refusal& refusal = refusals_[key_of(cron_job)];
  if (refusal.job != job) refusal = {job, ports_.clock.now()};
  if (!refusal.since || ports_.clock.now() - *refusal.since < kMaxRefusal) return;
  refusal.since.reset();
  record(cron_job, {cron::FailedRun::Outcome::kRefused, ports_.clock.wall_seconds()});
}

// This is no part of the pass: a policy that refuses the update must not stop the schedule.
void CronJobs::record(const Object& cron_job, const cron::FailedRun& run) {
  json::object patch;
  make_object(make_object(patch, "metadata"), "annotations")[cron::kFailedRun] = run.text();
  client_.merge_patch(cron_job.key(), json::serialize(patch),
                      {.uid = std::string(cron_job.uid()), .return_object = false},
                      [&log = ports_.log, name = cron_job.key().str()](const Result<Object>& done) {
                        if (!done)
                          log.warn(name + ": a failed run isn't recorded: " + done.error().message);
                      });
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<CronJobs>(shared);
}

}  // namespace kubus::controllers::cronjob

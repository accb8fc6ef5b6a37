// CronJob: its schedule and time zone. Jobs get their defaults when they are created.
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/cron/schedule.h"
#include "services/store/kinds/job_rules.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/pod_template.h"
#include "services/store/kinds/pod_warnings.h"

namespace kubus::store::kinds {
namespace {

// The names of Jobs have a suffix of 11 characters and up to 63 in total.
constexpr size_t kMaxCronJobName = 52;

void check_schedule(const Checked& spec) {
  std::string_view text = spec.text("schedule");
  if (text.empty()) return;  // reported by the schema
  Result<cron::Schedule> schedule = cron::Schedule::parse(text);
  if (!schedule) spec.invalid("schedule", schedule.error().message);
}

void check_time_zone(const Checked& spec) {
  if (!spec.has("timeZone")) return;
  std::string_view name = spec.text("timeZone");
  if (name.empty()) return spec.invalid("timeZone", "must not be empty");
  Result<cron::TimeZone> zone = cron::TimeZone::load(name);
  if (!zone) spec.invalid("timeZone", zone.error().message);
}

void check_job_template(const Checked& job) {
  const Checked spec = job.at("spec");
  check_job_spec(spec);
  if (spec.has("selector")) spec.invalid("selector", "is generated for each Job");
  if (spec.flag("manualSelector")) spec.not_supported("manualSelector", {"false"});
}

// "" : the schedule was never changed.
void set_change_time(json::object& object, const std::string& time) {
  json::object& meta = make_object(object, "metadata");
  if (json::object* annotations = object_at(meta, "annotations")) {
    annotations->erase(cron::kFormerChangedAt);
    if (time.empty()) annotations->erase(cron::kChangedAt);
  }
  if (!time.empty()) make_object(meta, "annotations")[cron::kChangedAt] = time;
}

class CronJob final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void prepare_create(Context& ctx, json::object& object) const override {
    KindBehaviour::prepare_create(ctx, object);
    set_change_time(object, "");
  }
  void prepare_update(Context& ctx, const json::object& before,
                      json::object& after) const override {
    const json::object &old = object_in(before, "spec"), &spec = object_in(after, "spec");
    const json::object& annotations = object_in(object_in(before, "metadata"), "annotations");
    bool kept = same(old, spec, "schedule") && same(old, spec, "timeZone");
    std::string_view key =
        annotations.contains(cron::kFormerChangedAt) ? cron::kFormerChangedAt : cron::kChangedAt;
    set_change_time(after, kept ? std::string(text_in(annotations, key))
                                : codec::format_time(ctx.now_unix_seconds));
  }

  void default_before(json::object& object) const override {
    json::object& job = make_object(make_object(object, "spec"), "jobTemplate");
    default_template(make_object(job, "spec"));
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    std::string_view name = text_in(object_in(object, "metadata"), "name");
    if (before == nullptr && name.size() > kMaxCronJobName)
      errors->invalid("metadata.name", json::value(name), "must have up to 52 characters");
    if (before != nullptr && same(*before, object, "spec")) return;
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_schedule(spec);
    // A zone can vanish from the database.
    if (before == nullptr || !same(object_in(*before, "spec"), spec.value(), "timeZone"))
      check_time_zone(spec);
    check_job_template(spec.at("jobTemplate"));
  }

  void warn(const json::object* before, const json::object& object,
            std::vector<std::string>* warnings) const override {
    if (before == nullptr) warn_about_name(object, warnings);
    if (before != nullptr && same(*before, object, "spec")) return;
    const json::object& job = object_in(object_in(object, "spec"), "jobTemplate");
    warn_about_template(object_in(object_in(job, "spec"), "template"),
                        "spec.jobTemplate.spec.template", warnings);
  }

  void restate(Cause* cause) const override { restate_pod_cause(cause); }
};

}  // namespace

KUBUS_KIND("batch", CronJob, CronJob);

}  // namespace kubus::store::kinds

#include "services/controllers/releases/round.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <ratio>
#include <utility>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/guards/standing.h"
#include "services/common/kinds/releases/releases.h"
#include "services/controllers/rounds.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/transaction.h"
#include "services/history/releasing/steps.h"

namespace kubus::controllers::release {
namespace {

using releasing::Progress;

// Keeps the progress in the Release's status. Each write requires that nobody else has changed the
// Release, so each decision depends on the state that the round has read.
class StoredJournal final : public releasing::Journal {
 public:
  StoredJournal(const RoundPorts& ports, inquiry::Source& writer, Object release)
      : ports_(ports),
        writer_(writer),
        release_(std::move(release)),
        revision_(release_.revision()),
        progress_(releasing::progress_of(release_)) {}

  const Progress& progress() const override { return progress_; }

  Status record(const Progress& next, wire::RequestT changes, bool* is_refused) override {
    (void)is_valid_step(ports_.log, progress_, next);
    const size_t count = changes.operations.size();
    wire::RequestT report =
        kit::merge_patch_request(release_.key(), boost::json::serialize(patch_of(next)),
                                 {.subresource = "status",
                                  .uid = std::string(release_.uid()),
                                  .revision = revision_,
                                  .return_object = false});
    changes.operations.push_back(std::move(report.operations[0]));
    std::optional<size_t> refused;
    const auto answer =
        inquiry::send_in_order(count == 0 ? ports_.cluster : writer_, std::move(changes), &refused);
    if (!answer) {
      *is_refused = refused != count;
      return answer.error();
    }
    revision_ = Revision(answer->outcome(count).revision());
    progress_ = next;
    return {};
  }

  Result<releasing::Phase> end_round(const Progress& next) {
    bool is_refused = false;
    if (Status s = next == progress_ ? Status() : record(next, {}, &is_refused); !s)
      return s.error();
    return next.phase;
  }

 private:
  const RoundPorts& ports_;
  inquiry::Source& writer_;
  Object release_;
  Revision revision_;
  Progress progress_;
};

// kInvalid: the staged manifests are missing, or aren't those that the Release names.
Result<releasing::Plan> read_staged(inquiry::Source& cluster, const Object& release) {
  Buffer bytes;
  for (const auto* part : Elements(releasing::spec_of_release(release).staged())) {
    const std::string name = string_of(part->name());
    const auto found =
        inquiry::read_object(cluster, {&releasing::staged_kind(), std::string(release.ns()), name});
    if (!found && found.error().code != Code::kNotFound) return found.error();
    const auto* staged = found ? found->as<kubus::releases::v1::StagedManifest>() : nullptr;
    const ByteView data = staged != nullptr && staged->data() != nullptr
                              ? ByteView(staged->data()->data(), staged->data()->size())
                              : ByteView();
    if (staged == nullptr || found->uid() != text_of(part->uid()) ||
        releasing::digest_of_part(text_of(staged->salt()), data) != text_of(part->digest()))
      return Error(Code::kInvalid, "stagedmanifest/" + name + " was deleted or replaced");
    bytes.insert(bytes.end(), data.begin(), data.end());
  }
  auto plan = releasing::read_plan(bytes);
  if (!plan) return plan;
  // The error of a patch can quote a value, and no audit would record that.
  for (const auto& step : plan->steps) {
    step->is_public &= std::ranges::none_of(step->operations, [&](const auto& op) {
      const auto* kind = cluster.kinds().by_resource(op->group, op->resource);
      return kind == nullptr || kind->confidential;
    });
  }
  return plan;
}

// Returns the name of a standing guard's Guard that reverts changes of the Release; "" if none
// does.
Result<std::string> reverting_guard(inquiry::Source& cluster, const Object& release) {
  const auto all =
      inquiry::read_objects(cluster, {&guards::kind(), std::string(release.ns()), {}}, "", "", {});
  if (!all) return all.error();
  for (const Object& guard : *all) {
    const auto guarded = guards::release_of(guard);
    if (!guarded || !guards::has_reverted(guard) ||
        std::cmp_less(guarded->revisions.back(), releasing::submitted_at(release)))
      continue;
    const auto last = inquiry::events_with_objects(cluster, {guarded->revisions.back()});
    if (!last) return last.error();
    if (!last->empty() &&
        releasing::release_in_source(text_of(last->front()->source())) == release.name())
      return std::string(guard.name());
  }
  return std::string();
}

// Finds the other Releases of the same applications.
void add_rivals(const Object& release, std::vector<Object> all, releasing::Run* run) {
  const auto applications = strings_of(releasing::spec_of_release(release).applications());
  std::ranges::sort(all, std::greater(), releasing::submitted_at);
  for (const Object& other : all) {
    if (other.name() == release.name() || !releasing::changes_any_of(other, applications)) continue;
    if (releasing::submitted_at(other) > releasing::submitted_at(release)) {
      run->at.successor = other.name();
    } else {
      run->earlier.push_back(other);
    }
  }
}

}  // namespace

Result<releasing::Phase> run_round(const RoundPorts& ports, const ObjectKey& key) {
  const auto release = inquiry::read_object(ports.cluster, key);
  if (!release && release.error().code == Code::kNotFound) return releasing::Phase::kCancelled;
  if (!release) return release.error();
  DelegatedSource writer(ports.cluster, key);
  StoredJournal journal(ports, writer, *release);
  const Progress progress = journal.progress();
  const int64_t now = ports.cluster.now_ns() / std::nano::den;
  if (progress.has_ended()) return progress.phase;
  if (progress.phase == releasing::Phase::kWatching) {
    const auto guard =
        inquiry::read_object(ports.cluster, {&guards::kind(), key.ns, progress.guard});
    if (!guard && guard.error().code != Code::kNotFound) return guard.error();
    const std::string state = guard ? guard->field("status.state").value_or("") : "";
    return journal.end_round(decide_by_guard(progress, state, now));
  }
  const auto plan = read_staged(ports.cluster, *release);
  if (!plan && plan.error().code != Code::kInvalid) return plan.error();
  if (!plan)
    return journal.end_round(
        failing(progress, releasing::Reason::kInvalid, plan.error().message, now));
  const auto system = inquiry::read_object(ports.cluster, backups::system_namespace());
  if (!system && system.error().code != Code::kNotFound) return system.error();
  const int64_t created = release->meta().creation_timestamp().value_or(0);
  releasing::Run run{
      writer,
      journal,
      *plan,
      string_of(releasing::status_of_release(*release).command()),
      {.ns = key.ns,
       .since = std::max(created, ports.leading_since),
       .cancelled = releasing::spec_of_release(*release).cancelled().value_or(false) ||
                    release->terminating(),
       .restored = system && std::cmp_less_equal(releasing::submitted_at(*release),
                                                 backups::restored_revision(*system))}};
  const auto reverting = reverting_guard(ports.cluster, *release);
  if (!reverting) return reverting.error();
  run.at.reverted_by = *reverting;
  add_rivals(*release, ports.releases, &run);
  if (Status s = run_steps(std::move(run)); !s) return s.error();
  return journal.progress().phase;
}

}  // namespace kubus::controllers::release

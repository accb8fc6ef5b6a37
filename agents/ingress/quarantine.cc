#include "agents/ingress/quarantine.h"

#include "schemas/lib/base/printable.h"

namespace kubus::ingress {
namespace {

// A refusal can also end without any change of an object, for example with a newer haproxy.
constexpr bus::Duration kReviewAfter = std::chrono::minutes(10);
constexpr size_t kMaxLoggedBytes = 1000;

using SearchState = refusals::RefusalSearch<Suspect>::State;

}  // namespace

Quarantine::Quarantine(bus::Ports ports, Dataplane& dataplane, const Settings& settings,
                       std::function<void()> changed)
    : ports_(ports), dataplane_(dataplane), settings_(settings), changed_(std::move(changed)) {}

Quarantine::SharedInputs Quarantine::choose(const SharedInputs& present) {
  if (search_ && search_->follows_failure) return accepted_;
  if (std::exchange(serves_accepted_next_, false) && accepted_) return accepted_;
  if (!search_ && !exclusions_.empty() && fingerprint_of(*present) != searched_)
    start(present, false);
  return present;
}

void Quarantine::on_failed(SharedInputs present) {
  start(std::move(present), true);
}

void Quarantine::clear() {
  trials_.end_callbacks();
  search_.reset();
  accepted_.reset();
  exclusions_.clear();
}

// Each certificate is loaded also without the objects that name it, so that they aren't blamed.
Files Quarantine::trial_files(const Inputs& inputs, const Exclusions& exclusions) const {
  Model model = route_all(inputs, exclusions, nullptr).model;
  for (const auto& [name, secret] : inputs.secrets) {
    if (!secret.tls.pem.empty() && !exclusions.contains({Suspect::Kind::kSecret, name}))
      model.certificates.push_back({{"trial.invalid"}, secret.tls.pem});
  }
  return make_plan({}, model, settings_).files;
}

// Changes with everything that can repair an excluded object, but not with the endpoints of others.
std::string Quarantine::fingerprint_of(const Inputs& inputs) const {
  std::string out = trial_files(inputs, {}).id;
  for (const auto& [suspect, exclusion] : exclusions_) {
    if (suspect.kind != Suspect::Kind::kService) continue;
    for (const Object& slice : inputs.slices(suspect.name))
      out += " " + std::to_string(slice.revision().value());
  }
  return out;
}

// The search keeps its objects: it would never end if each change made it start again.
void Quarantine::start(SharedInputs inputs, bool follows_failure) {
  trials_.end_callbacks();
  searched_ = fingerprint_of(*inputs);
  std::vector<Suspect> suspects = suspects_in(*inputs);
  refusals::RefusalSearch steps(suspects, static_cast<int>(Exclusion::kAbsent));
  search_.emplace(
      Search{std::move(inputs), std::move(suspects), std::move(steps), follows_failure});
  run_trial();
}

// Returns what a configuration with only these objects leaves out.
Exclusions Quarantine::Search::exclusions_for(const std::set<Suspect>& tried) const {
  Exclusions out;
  for (const Suspect& suspect : suspects) {
    const auto exclusion = static_cast<Exclusion>(steps.times_blamed(suspect));
    if (exclusion != Exclusion::kNone) out[suspect] = exclusion;
    if (!tried.contains(suspect)) out[suspect] = Exclusion::kAbsent;
  }
  return out;
}

void Quarantine::run_trial() {
  if (search_->steps.state() != SearchState::kRunning) return finish();
  dataplane_.try_out(trial_files(*search_->inputs, search_->exclusions_for(search_->steps.trial())),
                     trials_.bind([this](const Status& result) {
                       if (!result && result.error().code != Code::kInvalid) return finish();
                       search_->steps.record(result);
                       run_trial();
                     }));
}

void Quarantine::finish() {
  const Search search = *std::exchange(search_, std::nullopt);
  if (search.steps.state() == SearchState::kComplete) {
    for (const auto& [suspect, alerts] : search.steps.refused()) {
      if (exclusions_.contains(suspect)) continue;
      ports_.log.error("leaving out " + suspect.text() + ": " +
                       printable(alerts.substr(0, kMaxLoggedBytes)));
    }
    const Exclusions found =
        search.exclusions_for({search.suspects.begin(), search.suspects.end()});
    if (std::exchange(exclusions_, found) != found && search.follows_failure)
      accepted_ = search.inputs;
  }
  // The present objects may have a new fault already. These changes must not wait for that too.
  serves_accepted_next_ = search.follows_failure;
  review_timer_ = ports_.clock.after(kReviewAfter, [this] {
    searched_.clear();
    changed_();
  });
  changed_();
}

}  // namespace kubus::ingress

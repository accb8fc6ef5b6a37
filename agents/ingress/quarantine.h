// Keeps the objects that haproxy refuses out of its configuration, so that all others are served
// and can change. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agents/ingress/config/dataplane.h"
#include "agents/ingress/routing/inputs.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/node/refusals/refusal_search.h"

namespace kubus::ingress {

class Quarantine {
 public:
  using SharedInputs = std::shared_ptr<const Inputs>;

  // `settings` must outlive this. `changed` is called when choose() or exclusions() may differ.
  Quarantine(bus::Ports ports, Dataplane& dataplane, const Settings& settings,
             std::function<void()> changed);

  // Starts with the findings of an earlier agent, so that endpoints change during their review.
  void restore(Exclusions exclusions) { exclusions_ = std::move(exclusions); }
  const Exclusions& exclusions() const { return exclusions_; }
  bool is_searching() const { return search_.has_value(); }
  // Returns the objects to serve now. After a failure, and until its cause is found, these are the
  // last ones that haproxy has accepted, whose endpoints go on changing; null if there are none.
  SharedInputs choose(const SharedInputs& present);
  // Report the outcome for the present objects. A failure starts a search.
  void on_accepted(SharedInputs present) { accepted_ = std::move(present); }
  void on_failed(SharedInputs present);
  // Call it when there is nothing to serve.
  void clear();

 private:
  struct Search {
    SharedInputs inputs;
    std::vector<Suspect> suspects;
    refusals::RefusalSearch<Suspect> steps;
    bool follows_failure = false;  // otherwise it checks whether excluded objects can return

    Exclusions exclusions_for(const std::set<Suspect>& tried) const;
  };

  Files trial_files(const Inputs& inputs, const Exclusions& exclusions) const;
  std::string fingerprint_of(const Inputs& inputs) const;
  void start(SharedInputs inputs, bool follows_failure);
  void run_trial();
  void finish();

  bus::Ports ports_;
  Dataplane& dataplane_;
  const Settings& settings_;
  std::function<void()> changed_;
  Exclusions exclusions_;
  SharedInputs accepted_;
  bool serves_accepted_next_ = false;
  std::optional<Search> search_;
  std::string searched_;  // the fingerprint of the objects of the last search
  std::unique_ptr<bus::Timer> review_timer_;
  Lifetime trials_;
};

}  // namespace kubus::ingress

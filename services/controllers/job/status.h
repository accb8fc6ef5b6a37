// The next status of a Job, as a patch. Pure; times are unix seconds.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "services/controllers/job/plan.h"
#include "services/controllers/job/tally.h"
#include "services/controllers/job/verdict.h"

namespace kubus::controllers::job {

class StatusDraft {
 public:
  // `value`: the Job as JSON; outlives the draft.
  StatusDraft(const boost::json::object& value, const Spec& spec, int64_t now);

  void set(std::string_view field, int64_t number);
  // The same for a field that is present at 0.
  void set_present(std::string_view field, int64_t number);
  // Counts those ended Pods of the tally that lose their finalizer now.
  void count(const Tally& tally, const std::vector<const Ended*>& counted);
  // `over`: no Pod runs any more and all are counted.
  void decide(const Verdict& verdict, bool over);
  // Reports whether the Job is suspended, and when it began to run.
  void set_suspended();
  // Sets what the plan says about the status.
  void finish(Plan* plan) &&;

 private:
  bool set_condition(std::string_view type, bool on, std::string_view reason,
                     std::string_view message);

  const Spec& spec_;
  const boost::json::object& old_;
  std::string now_;
  boost::json::object changes_;
  boost::json::array conditions_;
  bool urgent_ = false;
  std::vector<Plan::Event> events_;
};

}  // namespace kubus::controllers::job

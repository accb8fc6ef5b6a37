// Gathers what commands are doing around a subject, for expectation.h. It reads the Pods of a
// namespace at most once a second, and only while a Problem opens or is expected there. Loop thread
// only.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "services/controllers/controller.h"
#include "services/controllers/problems/expectation.h"
#include "services/history/diagnosis/view.h"

namespace kubus::controllers::problems {

class Commands {
 public:
  explicit Commands(Shared& shared);
  Commands(const Commands&) = delete;

  // Returns the Unix second until which the finding is no reason for an alarm.
  int64_t explain(diagnosis::View& view, const Object& subject, const diagnosis::Finding& finding,
                  bool is_critical);

 private:
  PodCourse course_of(const Object& pod) const;
  const std::vector<PodCourse>& pods_in(const std::string& ns);
  bool has_stopped_backends(diagnosis::View& view, const Object& route);
  void on_removal(const Object& pod);

  bus::Clock& clock_;
  kit::Informer& pods_;
  kit::Informer& nodes_;
  kit::Informer& releases_;
  kit::Informer& problems_;
  std::map<std::string, nodes::Absence, std::less<>> shutdowns_;  // by node
  std::deque<std::pair<std::string, PodCourse>> removed_;         // recently, with the namespace
  std::map<std::string, std::vector<PodCourse>> read_;  // by namespace, in the second `read_at_`
  int64_t read_at_ = 0;
};

}  // namespace kubus::controllers::problems

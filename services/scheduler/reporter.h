// Writes into the status of Pods why they have no node, many in one request, and only where it
// changed. Level-triggered: writes the last verdict as soon as the Pod's last version is known.
// Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/recorder.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/scheduler/conditions.h"

namespace kubus::scheduler {

class Reporter {
 public:
  // `on_news`: flush() has something to send.
  Reporter(bus::Ports ports, kit::Client& client, kit::Recorder& recorder,
           std::function<void()> on_news);
  ~Reporter();
  Reporter(const Reporter&) = delete;

  // Sets the Pod's verdict. `event`: also records an Event if it changed. `written`: a version of
  // the Pod that must be seen before.
  void want(const Object& pod, Verdict verdict, const kit::Cause& cause, bool event,
            Revision written = {});
  // A new version of a Pod, which may have a verdict.
  void on_pod(const Object& pod);
  void forget(const std::string& key);
  // Sends the changed verdicts.
  void flush(const kit::Fence& fence);
  bool has_news() const { return !news_.empty(); }

 private:
  struct Wanted {
    Object pod;
    Verdict verdict;
    kit::Cause cause;
    bool sent = false;  // a request waits for its answer
    Revision written;   // by the last request: the Pod must have been seen at this revision
  };
  void consider(const std::string& key, Wanted& wanted);
  void on_answer(const std::vector<std::string>& keys, const Result<kit::Answer>& answer);
  void announce(const std::string& key);
  void retry(const std::string& key);
  void on_retry_timeout();

  bus::Ports ports_;
  kit::Client& client_;
  kit::Recorder& recorder_;
  std::map<std::string, Wanted> wanted_;  // by "namespace/name"
  std::function<void()> on_news_;
  std::set<std::string> news_, retries_;
  std::unique_ptr<bus::Timer> retry_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::scheduler

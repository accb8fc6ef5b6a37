// Serves routes of the history to programs on the bus, with the rights of the actor in the subject.
// See docs/reference/bus.md. Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "services/gateway/history/history_api.h"

namespace kubus::gateway::history {

class BusQuestions {
 public:
  BusQuestions(bus::Ports ports, const bus::Subjects& subjects, HistoryApi& api);
  BusQuestions(const BusQuestions&) = delete;

 private:
  void on_message(const bus::Message& message);
  Status ask(const std::string& sender, const std::string& route_name, std::string_view body,
             const HistoryApi::Respond& respond);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  HistoryApi& api_;
  std::string name_;  // of this process, so that only one gateway executes an undo
  std::unique_ptr<bus::Subscription> questions_;
};

}  // namespace kubus::gateway::history

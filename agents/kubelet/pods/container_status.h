// The containerStatuses of a Pod. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "agents/kubelet/pods/model.h"

namespace kubus::kubelet {

enum class Stage : uint8_t { kWaiting, kRunning, kEndedWell, kEndedBadly };

struct ContainerView {
  boost::json::object json;
  Stage stage = Stage::kWaiting;  // kRunning: it may run; kEnded…: for good
  bool ran = false;               // at least once
  bool ran_here = false;          // its last run was in the current sandbox and round
};

// Returns the runtime's message on why a container didn't start, with a remedy if one is known.
std::string with_advice(const std::string& message);

ContainerView view_of(const DesiredPod& pod, const DesiredContainer& container,
                      const ObservedPod& observed, const PodMemory& memory,
                      const std::string& runtime_name, int64_t now,
                      const boost::json::storage_ptr& storage);

}  // namespace kubus::kubelet

// Stands in for webhooks and admission subscribers on the bus of a fork: admits every write
// unchanged, and records who would have been asked. A call fails only if the webhook's Service is
// missing or has no ready Pod. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "bus/ports/ports.h"
#include "bus/subjects.h"
#include "services/rehearsal/fork/fork.h"
#include "services/rehearsal/fork/present.h"

namespace kubus::rehearsal {

class Reviewers {
 public:
  Reviewers(bus::Ports ports, const bus::Subjects& subjects, const Present& present);
  Reviewers(const Reviewers&) = delete;

  // Call with each new version of an object.
  void on_object(const Object& object);
  // Leaves only the conversions in `skipped`.
  void forget_reviews();

  Skipped skipped;

 private:
  void on_webhook_call(const bus::Message& message);
  void on_admission(const bus::Message& message);

  bus::Bus& bus_;
  const Present& present_;
  // A call names only its address, so it counts for all webhooks that have it.
  std::map<std::string, std::set<std::string>, std::less<>> names_;  // by clientConfig
  std::unique_ptr<bus::Subscription> calls_, admissions_;
};

}  // namespace kubus::rehearsal

#include "services/gateway/readiness.h"

#include <utility>

#include "schemas/bus/envelope_generated.h"
#include "services/gateway/api/answers.h"

namespace kubus::gateway {
namespace {

constexpr auto kReadyWithin = std::chrono::seconds(2);
constexpr int kReady = 200, kNotReady = 503;

wire::RequestT smallest_read() {
  wire::RequestT request;
  auto& read = *request.operations.emplace_back(std::make_unique<wire::OperationT>());
  read.verb = wire::Verb::Get;
  read.resource = "namespaces";
  read.name = "default";
  return request;
}

// A store without a leader answers reads with a warning.
std::string problem_in(const Result<kit::Answer>& answer) {
  if (!answer) return "the store doesn't answer";
  const auto* warnings = answer->outcome().warnings();
  return warnings != nullptr && warnings->size() > 0 ? "the store has no leader" : "";
}

}  // namespace

void Readiness::answer(std::shared_ptr<Exchange> exchange) {
  if (!ports_.bus.connected()) return answer_text(*exchange, kNotReady, "not connected to the bus");
  if (waiting_.empty()) {
    timeout_ =
        ports_.clock.after(kReadyWithin, [this] { answer_waiting("the store doesn't answer"); });
  }
  waiting_.push_back(std::move(exchange));
  if (std::exchange(asking_, true)) return;
  client_.call(smallest_read(), lifetime_.bind([this](const Result<kit::Answer>& answer) {
    asking_ = false;
    std::string problem = problem_in(answer);
    // Anybody may ask, so the error stays in the log.
    if (problem.empty() && !client_.list_failure().empty())
      problem = "the gateway can't list objects";
    answer_waiting(problem);
  }));
}

void Readiness::answer_waiting(const std::string& problem) {
  timeout_.reset();
  for (const auto& exchange : std::exchange(waiting_, {}))
    answer_text(*exchange, problem.empty() ? kReady : kNotReady, problem.empty() ? "ok" : problem);
}

}  // namespace kubus::gateway

#include "agents/kubelet/cri/calls.h"

#include <algorithm>

#include "bus/metrics/metrics.h"
#include "schemas/lib/base/phrases.h"
#include "services/common/host/image/containerd_errors.h"

namespace kubus::kubelet {
namespace {

constexpr char kNoDockerContainer[] = "No such container: ";
constexpr char kDockerIsAway[] = "Cannot connect to the Docker daemon";

metrics::Labels operation_labels(std::string what) {
  std::replace(what.begin(), what.end(), ' ', '_');
  return {{"operation_type", what}};
}

void count_operation(const char* what, bool failed) {
  const metrics::Labels labels = operation_labels(what);
  metrics::counter("kubelet_runtime_operations_total", "Calls of the runtime and of plugins.",
                   labels)
      .Increment();
  metrics::counter("kubelet_runtime_operations_errors_total", "Calls that failed.", labels)
      .Increment(failed ? 1 : 0);
}

}  // namespace

Error error_of(const grpc::Status& status, const char* what) {
  Code code = Code::kInternal;
  switch (status.error_code()) {
    case grpc::StatusCode::NOT_FOUND:
      code = Code::kNotFound;
      break;
    case grpc::StatusCode::DEADLINE_EXCEEDED:
      code = Code::kTimeout;
      break;
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::CANCELLED:
    case grpc::StatusCode::RESOURCE_EXHAUSTED:  // the call may have taken effect
    case grpc::StatusCode::ABORTED:             // another operation is in progress
      code = Code::kUnavailable;
      break;
    case grpc::StatusCode::INVALID_ARGUMENT:
    case grpc::StatusCode::OUT_OF_RANGE:
    case grpc::StatusCode::UNIMPLEMENTED:
      code = Code::kInvalid;
      break;
    case grpc::StatusCode::ALREADY_EXISTS:
      code = Code::kAlreadyExists;
      break;
    default:
      break;
  }
  // containerd gives this answer, without a code, while it loads its containers after a start.
  if (containerd_error::matches(status.error_message(), containerd_error::kStarting))
    code = Code::kUnavailable;
  if (status.error_code() == grpc::StatusCode::UNKNOWN) {
    // cri-dockerd passes on the errors of Docker's client without a code.
    if (has_phrase(status.error_message(), kNoDockerContainer)) code = Code::kNotFound;
    if (has_phrase(status.error_message(), kDockerIsAway)) code = Code::kUnavailable;
  }
  return Error(code, std::string(what) + ": " + status.error_message());
}

grpc::ChannelArguments direct_channel() {
  grpc::ChannelArguments out;
  out.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return out;
}

GrpcCalls::GrpcCalls(Post post)
    : post_(std::move(post)),
      thread_([this, owner = lifetime_.watch()] { wait_for_answers(owner); }) {}

GrpcCalls::~GrpcCalls() {
  lifetime_.end_callbacks();
  for (const auto& pending : outstanding_) pending->context.TryCancel();
  queue_.Shutdown();
  thread_.join();
}

void GrpcCalls::observe_duration(const char* what, std::chrono::nanoseconds took) {
  metrics::observe(metrics::durations("kubelet_runtime_operations_duration_seconds",
                                      "Time until a call's answer.", operation_labels(what)),
                   took);
}

void GrpcCalls::wait_for_answers(const Lifetime::Watch& owner) {
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
    auto pending = static_cast<Pending*>(tag)->shared_from_this();
    post_(owner.bind([this, pending, ok] {
      if (pending->proceed(ok) || outstanding_.erase(pending) == 0) return;
      if (pending->status.error_code() != grpc::StatusCode::UNIMPLEMENTED)
        count_operation(pending->what, !pending->status.ok());
      pending->complete();
    }));
  }
}

}  // namespace kubus::kubelet

// Unary gRPC calls with completions on the loop. One thread waits for all answers.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <thread>

#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

using Post = std::function<void(std::function<void()>)>;

Error error_of(const grpc::Status& status, const char* what);

// Channel settings that all of the kubelet's gRPC clients need: connections go to the target
// itself, whatever http_proxy, https_proxy or grpc_proxy say.
grpc::ChannelArguments direct_channel();

class GrpcCalls {
 public:
  explicit GrpcCalls(Post post);
  // Cancels all calls; their completions never run.
  ~GrpcCalls();

  // `prepare`: a PrepareAsync member of the stub. `finish` receives the answer or the error.
  // Returns the context, by which the call can be cancelled while it lasts.
  template <class Stub, class Request, class Response>
  std::weak_ptr<grpc::ClientContext> call(
      Stub& stub,
      std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> (Stub::*prepare)(
          grpc::ClientContext*, const Request&, grpc::CompletionQueue*),
      const Request& request, std::chrono::seconds timeout, const char* what,
      std::function<void(Result<Response*>)> finish) {
    auto pending = std::make_shared<Typed<Response>>();
    outstanding_.insert(pending);
    pending->what = what;
    pending->finish = std::move(finish);
    pending->context.set_deadline(gpr_time_add(
        gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_seconds(timeout.count(), GPR_TIMESPAN)));
    pending->reader = (stub.*prepare)(&pending->context, request, &queue_);
    pending->reader->StartCall();
    pending->reader->Finish(&pending->response, &pending->status, pending.get());
    return std::shared_ptr<grpc::ClientContext>(pending, &pending->context);
  }

 private:
  struct Pending : std::enable_shared_from_this<Pending> {
    virtual ~Pending() = default;
    virtual void complete() = 0;
    grpc::ClientContext context;
    grpc::Status status;
    const char* what = "";
  };
  template <class Response>
  struct Typed : Pending {
    void complete() override {
      if (status.ok()) return finish(&response);
      finish(error_of(status, what));
    }
    std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> reader;
    Response response;
    std::function<void(Result<Response*>)> finish;
  };

  void wait_for_answers(const Lifetime::Watch& owner);

  Post post_;
  Lifetime lifetime_;
  grpc::CompletionQueue queue_;
  std::set<std::shared_ptr<Pending>> outstanding_;  // loop thread only
  std::thread thread_;
};

}  // namespace kubus::kubelet

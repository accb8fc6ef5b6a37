// gRPC calls with completions on the loop. One thread waits for all answers.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <thread>
#include <utility>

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

  // Opens a stream of answers, without a deadline. The next one is read after `each` has returned.
  template <class Stub, class Request, class Response>
  void read_stream(Stub& stub,
                   std::unique_ptr<grpc::ClientAsyncReader<Response>> (Stub::*prepare)(
                       grpc::ClientContext*, const Request&, grpc::CompletionQueue*),
                   const Request& request, const char* what,
                   std::function<void(const Response&)> each, std::function<void(Status)> finish) {
    auto pending = std::make_shared<Streamed<Response>>();
    outstanding_.insert(pending);
    pending->what = what;
    pending->each = std::move(each);
    pending->finish = std::move(finish);
    pending->reader = (stub.*prepare)(&pending->context, request, &queue_);
    pending->reader->StartCall(pending.get());
  }

 private:
  struct Pending : std::enable_shared_from_this<Pending> {
    virtual ~Pending() = default;
    // Starts the call's next step, after one that succeeded if `ok`. False: the call has ended.
    virtual bool proceed(bool /*ok*/) { return false; }
    virtual void complete() = 0;
    grpc::ClientContext context;
    grpc::Status status;
    const char* what = "";
  };
  template <class Response>
  struct Typed : Pending {
    void complete() override {
      observe_duration(what, std::chrono::steady_clock::now() - began);
      if (status.ok()) return finish(&response);
      finish(error_of(status, what));
    }
    std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();
    std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> reader;
    Response response;
    std::function<void(Result<Response*>)> finish;
  };
  template <class Response>
  struct Streamed : Pending {
    bool proceed(bool ok) override {
      if (finishing) return false;
      if (ok && std::exchange(started, true)) each(response);
      finishing = !ok;
      ok ? reader->Read(&response, this) : reader->Finish(&status, this);
      return true;
    }
    void complete() override { finish(status.ok() ? Status() : Status(error_of(status, what))); }
    std::unique_ptr<grpc::ClientAsyncReader<Response>> reader;
    Response response;
    bool started = false, finishing = false;
    std::function<void(const Response&)> each;
    std::function<void(Status)> finish;
  };

  static void observe_duration(const char* what, std::chrono::nanoseconds took);
  void wait_for_answers(const Lifetime::Watch& owner);

  Post post_;
  Lifetime lifetime_;
  grpc::CompletionQueue queue_;
  std::set<std::shared_ptr<Pending>> outstanding_;  // loop thread only
  std::thread thread_;
};

}  // namespace kubus::kubelet

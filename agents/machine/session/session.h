// A connection to a cluster. Single-threaded: requests run the loop until they are answered.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agents/machine/state/config.h"
#include "bus/host/host.h"
#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "services/history/inquiry/source.h"

namespace kubus::machine {

class Session : public inquiry::Source {
 public:
  static Result<std::unique_ptr<Session>> open(const Layout& layout,
                                               const std::string& actor = "admin");
  // On a host whose bus leads to a cluster elsewhere. Such a session has no layout.
  static std::unique_ptr<Session> on_host(std::unique_ptr<bus::Host> host,
                                          kit::ClientOptions options);
  // For work that needs only the loop, such as running programs. Nothing answers its requests.
  static std::unique_ptr<Session> without_cluster(const Layout& layout);

  bus::Host& host() { return *host_; }
  kit::Client& client() { return *client_; }
  const Layout& layout() const { return layout_; }
  bool is_remote() const { return layout_.dir.empty(); }
  // Waits for the answer to ask_for_kinds(), if one is outstanding.
  const schema::Registry& kinds() const override;
  // Starts to read the cluster's custom kinds. If that fails, the session has the built-in ones.
  void ask_for_kinds();
  int64_t now_ns() override;
  // now_ns() returns its result unless that is 0. It outlives the connection.
  void set_time(std::function<int64_t()> time_ns) { time_ns_ = std::move(time_ns); }
  // For commands whose dry runs the user didn't ask for.
  void hide_warnings_of_dry_runs() { warns_of_dry_runs_ = false; }
  // Identifies this machine and program in the audit log.
  std::string source() const;

  Result<kit::Answer> call(wire::RequestT request) override;
  Result<Object> get(const ObjectKey& key);
  Result<kit::Page> list_all(const schema::KindInfo& kind, const std::string& ns,
                             const std::string& labels, const std::string& fields);

  // Runs the loop until `done()`. Returns false if the user interrupted (Ctrl-C).
  bool run_until(const std::function<bool()>& done);
  // Runs the loop for that time. Returns false if the user interrupted.
  bool run_for(bus::Duration time);
  // Runs the loop until `start` has called back. kTimeout: the user interrupted, and a later answer
  // is dropped.
  template <class T>
  Result<T> await(const std::function<void(std::function<void(Result<T>)>)>& start) {
    std::optional<Result<T>> answer;
    const Lifetime waiting;
    start(waiting.bind([&](Result<T> r) { answer.emplace(std::move(r)); }));
    if (!run_until([&] { return answer.has_value(); })) return Error(Code::kTimeout, "interrupted");
    return *std::move(answer);
  }
  bool interrupted() const { return interrupted_; }
  // Ends all waiting, as Ctrl-C does.
  void interrupt() { interrupted_ = true; }

 private:
  explicit Session(Layout layout) : layout_(std::move(layout)) {}
  std::function<int64_t()> time_ns_;
  Layout layout_;
  std::unique_ptr<bus::Host> host_;
  std::unique_ptr<kit::Client> client_;
  bool interrupted_ = false, awaits_kinds_ = false, warns_of_dry_runs_ = true;
  Lifetime lifetime_;
};

}  // namespace kubus::machine

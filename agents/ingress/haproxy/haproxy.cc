#include "agents/ingress/haproxy/haproxy.h"

#include <sys/syscall.h>
#include <unistd.h>

#include "agents/ingress/haproxy/ports.h"

namespace kubus::ingress {

Haproxy::Haproxy(bus::Ports ports, bus::WatchSocket watch, const std::string& directory)
    : ports_(ports),
      watch_(std::move(watch)),
      control_(std::make_shared<Control>(directory, ports.clock.wall_seconds())) {}

template <class T>
void Haproxy::run(std::function<T(Control&)> job, std::function<void(T)> done) {
  struct Outcome {
    T result = Error(Code::kInternal, "not run");
    int pid = 0;
  };
  auto outcome = std::make_shared<Outcome>();
  process_.reset();
  ports_.workers.run(
      "haproxy",
      [control = control_, outcome, job = std::move(job)] {
        outcome->result = job(*control);
        outcome->pid = control->pid();
      },
      lifetime_.bind([this, outcome, done = std::move(done)] {
        watch_process(outcome->pid);
        done(std::move(outcome->result));
      }));
}

void Haproxy::resume(std::function<void(Result<Running>)> done) {
  run<Result<Running>>([](Control& c) { return c.resume(); }, std::move(done));
}

void Haproxy::apply(Plan plan, std::function<void(Status)> done) {
  run<Status>([plan = std::move(plan)](Control& c) { return c.apply(plan); }, std::move(done));
}

// In a lane of its own, so that changes don't wait for it.
void Haproxy::try_out(Files files, std::function<void(Status)> done) {
  auto trial = std::make_shared<Status>();
  ports_.workers.run(
      "haproxy-trial",
      [control = control_, trial, files = std::move(files)] { *trial = control->try_out(files); },
      lifetime_.bind([trial, done = std::move(done)] { done(std::move(*trial)); }));
}

void Haproxy::find_busy(const std::string& address, std::set<uint16_t> ports,
                        std::function<void(Result<std::set<uint16_t>>)> done) {
  run<Result<std::set<uint16_t>>>(
      [address, ports = std::move(ports)](Control&) { return busy_ports(address, ports); },
      std::move(done));
}

void Haproxy::stop(std::function<void(Status)> done) {
  run<Status>([](Control& c) { return c.stop(); }, std::move(done));
}

void Haproxy::watch_process(int pid) {
  if (pid == 0) return;
  int descriptor = static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
  if (descriptor < 0) return;
  process_ = watch_(descriptor, [this] {
    process_.reset();
    if (ended_) ended_();
  });
}

}  // namespace kubus::ingress

#include "bus/host/host.h"

#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#include <sys/random.h>

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/json/serialize.hpp>
#include <cerrno>
#include <csignal>

#include "bus/host/loop_clock.h"
#include "bus/host/loop_socket.h"
#include "bus/host/signs_of_life.h"
#include "bus/host/thread_workers.h"
#include "bus/metrics/metrics.h"
#include "bus/metrics/scrape.h"
#include "bus/nats/nats_bus.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::bus {

// Of free_memory.cc; null in programs without tcmalloc.
[[gnu::weak]] void release_free_memory();

namespace {

constexpr std::chrono::seconds kStart{2}, kReleaseInterval{60};

// Reads the kernel's random numbers a page at a time. They are good enough for keys and nonces.
class OsRandom : public Random {
 public:
  uint64_t next() override {
    if (at_ == words_.size()) refill();
    return words_[at_++];
  }

 private:
  void refill() {
    auto* to = reinterpret_cast<char*>(words_.data());
    for (size_t n = 0; n < sizeof words_;) {
      ssize_t got = ::getrandom(to + n, sizeof words_ - n, 0);
      KUBUS_CHECK(got > 0 || errno == EINTR);
      if (got > 0) n += static_cast<size_t>(got);
    }
    at_ = 0;
  }
  std::array<uint64_t, 32> words_{};
  size_t at_ = words_.size();
};

class SpdLog : public Log {
 public:
  explicit SpdLog(const HostOptions& options) {
    spdlog::sink_ptr sink;
    if (options.log_file.empty()) {
      sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
    } else {
      sink = std::make_shared<spdlog::sinks::basic_file_sink_mt>(options.log_file);
    }
    log_ = std::make_shared<spdlog::logger>(options.component, sink);
    json_ = options.log_format == LogFormat::kJson;
    log_->set_pattern(json_ ? kJsonPattern : kTextPattern, spdlog::pattern_time_type::utc);
    log_->set_level(level_of(options.log_level));
    log_->flush_on(spdlog::level::info);
  }
  void write(Level level, std::string_view line) override {
    if (level >= Level::kWarn) (level == Level::kWarn ? warnings_ : errors_).Increment();
    if (!json_) return log_->log(level_of(level), printable(line));
    log_->log(level_of(level), boost::json::serialize(boost::json::string_view(line)));
  }

 private:
  static constexpr const char* kTextPattern = "%Y-%m-%dT%H:%M:%S.%eZ %l %n: %v";
  static constexpr const char* kJsonPattern =
      R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l","component":"%n","message":%v})";

  static spdlog::level::level_enum level_of(Level level) {
    switch (level) {
      case Level::kDebug:
        return spdlog::level::debug;
      case Level::kInfo:
        return spdlog::level::info;
      case Level::kWarn:
        return spdlog::level::warn;
      case Level::kError:
        return spdlog::level::err;
    }
    return spdlog::level::info;
  }
  static metrics::Counter& messages(const char* level) {
    return metrics::counter("kubus_log_messages_total", "Logged problems.", {{"level", level}});
  }

  metrics::Counter& warnings_ = messages("warn");
  metrics::Counter& errors_ = messages("error");
  std::shared_ptr<spdlog::logger> log_;
  bool json_ = false;
};

NatsOptions nats_options(const HostOptions& o) {
  const Credentials& c = o.credentials;
  NatsOptions out;
  out.servers = c.servers;
  out.current_servers = [file = c.file] {
    auto now = read_credentials(file);
    return now ? now->servers : std::vector<std::string>();
  };
  out.user = c.user;
  out.password = c.password;
  out.ticket = c.ticket;
  out.ca_file = c.ca_file;
  out.cert_file = c.cert_file;
  out.key_file = c.key_file;
  out.name = o.component;
  return out;
}

}  // namespace

struct Host::Impl {
  explicit Impl(HostOptions options)
      : component(options.component),
        work(loop.get_executor()),
        signals(loop, SIGTERM, SIGINT),
        log(options),
        clock(loop),
        workers(options.workers + 1, [this](auto f) { post(std::move(f)); }),
        bus(options.create_bus ? options.create_bus(loop, clock) : connect(options)) {
    survive_broken_invariants(true);
    std::signal(SIGPIPE, SIG_IGN);
    wait_for_signal();
    metrics::gauge("process_start_time_seconds", "When the process started, in Unix time.")
        .Set(static_cast<double>(clock.wall_seconds()));
    if (options.serves_metrics) serve_metrics(options.credentials);
  }

  std::unique_ptr<NatsBus> connect(const HostOptions& options) {
    return std::make_unique<NatsBus>(
        nats_options(options), [this](auto f) { post(std::move(f)); }, socket_watcher(loop), clock,
        random, log, workers);
  }

  void serve_metrics(const Credentials& credentials) {
    Subjects subjects{ClusterName(credentials.cluster)};
    Pattern own = Pattern::given(metrics::subject_of(subjects, credentials.actor).str());
    scrapes = bus->subscribe(own, [this, subjects](const Message& request) {
      if (!subjects.reply_belongs_to(request.reply, "gateway")) return;
      if (update_metrics) update_metrics();
      bus->publish(Subject::received(request.reply), metrics::scrape_answer(request.payload.view()),
                   nullptr);
    });
  }

  void post(std::function<void()> f) { boost::asio::post(loop, std::move(f)); }

  // A start needs more memory than what follows, as does much work at once, and the allocator keeps
  // it.
  void release_memory() {
    if (release_free_memory != nullptr) release_free_memory();
    release_timer = clock.after(kReleaseInterval, [this] { release_memory(); });
  }

  void show_life() {
    const char* supervisor = std::getenv(kWatchedBy);
    pid_t parent = ::getppid();
    if (supervisor == nullptr || std::to_string(parent) != supervisor) return;
    ::kill(parent, sign_of_life());
    life_timer = clock.after(std::chrono::seconds(1), [this] { show_life(); });
  }

  void wait_for_signal() {
    signals.async_wait([this](const boost::system::error_code& code, int) {
      if (code) return;
      wait_for_signal();
      if (terminate) return terminate();
      loop.stop();
    });
  }

  std::string component;
  schema::Registry kinds{schema::builtin_registry()};
  boost::asio::io_context loop{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work;
  boost::asio::signal_set signals;
  OsRandom random;
  SpdLog log;
  LoopClock clock;
  ThreadWorkers workers;
  std::unique_ptr<Bus> bus;
  std::unique_ptr<Timer> release_timer = clock.after(kStart, [this] { release_memory(); });
  std::unique_ptr<Timer> life_timer;
  std::unique_ptr<Subscription> scrapes;
  std::function<void()> terminate, update_metrics;
  int exit_code = 0;
};

Host::Host(HostOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {}
Host::~Host() = default;

Ports Host::ports() {
  return {*impl_->bus, impl_->clock, impl_->random, impl_->log, impl_->workers, impl_->kinds};
}
std::unique_ptr<NatsBus> Host::connect(const Credentials& credentials) {
  return impl_->connect({.component = impl_->component, .credentials = credentials});
}
boost::asio::io_context& Host::loop() {
  return impl_->loop;
}
void Host::post(std::function<void()> f) {
  impl_->post(std::move(f));
}

int Host::run() {
  impl_->show_life();
  impl_->loop.restart();
  impl_->loop.run();
  return impl_->exit_code;
}

void Host::stop(int exit_code) {
  impl_->exit_code = exit_code;
  impl_->loop.stop();
}

void Host::on_scrape(std::function<void()> f) {
  impl_->update_metrics = std::move(f);
}

void Host::on_terminate(std::function<void()> f) {
  impl_->terminate = std::move(f);
}

}  // namespace kubus::bus

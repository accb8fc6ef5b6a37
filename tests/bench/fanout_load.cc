// Many watches on the gateway while ConfigMaps of 1 KiB are created at a fixed rate. usage:
//   fanout-load KUBECONFIG GATEWAY_PID h2|http/1.1 WATCHERS GROUPS WRITES_PER_SECOND SECONDS
// With several groups, each has a label selector of its own, and each write is for one group. With
// h2, 100 watchers share a connection. Fails unless every watcher receives exactly its events, in
// order. Prints one line of JSON: the delays from sending a write to receiving its event, and the
// gateway's processor time and memory.
#include <fmt/format.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#include <charconv>
#include <ctime>
#include <deque>
#include <fstream>

#include "tests/bench/https/streams.h"
#include "tests/bench/load.h"

namespace {

using namespace kubus::bench;

constexpr size_t kStreamsPerConnection = 100;
constexpr size_t kMaxOpening = 100;  // watches without an answer
constexpr size_t kValueBytes = 1024;
constexpr size_t kHeadBytes = 512;  // of an event: includes its name and revision
constexpr int64_t kSecond = 1'000'000'000, kPatience = 60 * kSecond;

// Returns the number that follows the mark; -1 if there is none.
int64_t number_after(std::string_view text, std::string_view mark) {
  int64_t number = -1;
  if (size_t at = text.find(mark); at != text.npos)
    std::from_chars(text.data() + at + mark.size(), text.data() + text.size(), number);
  return number;
}

size_t cpu_ns(pid_t pid) {
  clockid_t clock{};
  timespec time{};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &time) != 0)
    abort_load(fmt::format("there is no process {}", pid));
  return static_cast<size_t>(time.tv_sec * kSecond + time.tv_nsec);
}

size_t resident_bytes(pid_t pid) {
  std::ifstream status(fmt::format("/proc/{}/status", pid));
  for (std::string word; status >> word && word != "VmRSS:";) {
  }
  size_t kib = 0;
  status >> kib;
  return kib << 10;
}

struct Progress {
  size_t groups = 1, watching = 0;
  std::vector<int64_t> sent;  // when each write was sent
  std::vector<int64_t> delays;
};

struct Writer : Receiver {
  void on_status(int status) override {
    if (status != 201) abort_load(fmt::format("a create failed with status {}", status));
  }
  void on_data(std::string_view) override {}
  void on_end() override { ++answered; }

  size_t answered = 0;
};

// Its events are of its group and have rising revisions, so none is repeated. The total then shows
// that none is missing.
class Watcher : public Receiver {
 public:
  Watcher(Progress& progress, size_t group) : progress_(progress), group_(group) {}

  void on_status(int status) override {
    if (status != 200) abort_load(fmt::format("a watch failed with status {}", status));
    ++progress_.watching;
  }
  void on_data(std::string_view piece) override {
    while (!piece.empty()) {
      size_t end = piece.find('\n');
      head_ += piece.substr(0, std::min(end, kHeadBytes - head_.size()));
      if (end == piece.npos) return;
      on_event();
      head_.clear();
      piece.remove_prefix(end + 1);
    }
  }
  void on_end() override { abort_load("a watch ended: " + head_); }

 private:
  void on_event() {
    if (head_.find(R"("name":"kube-root-ca.crt")") != head_.npos) return;
    auto write = static_cast<size_t>(number_after(head_, R"("name":"w)"));
    int64_t revision = number_after(head_, R"("resourceVersion":")");
    if (!head_.starts_with(R"({"type":"ADDED")") || write >= progress_.sent.size() ||
        write % progress_.groups != group_ || revision <= revision_)
      abort_load(fmt::format("unexpected event for group {} after revision {}: {}", group_,
                             revision_, head_));
    revision_ = revision;
    progress_.delays.push_back(now_ns() - progress_.sent[write]);
  }

  Progress& progress_;
  size_t group_;
  int64_t revision_ = 0;
  std::string head_;
};

class Load {
 public:
  Load(ApiAccess access, size_t groups) : access_(std::move(access)) {
    progress_.groups = groups;
    connect("h2").post("/api/v1/namespaces", fmt::format(R"({{"metadata":{{"name":"{}"}}}})", ns_),
                       &writer_);
    await("the namespace", [&] { return writer_.answered == 1; });
  }

  void open_watches(const std::string& protocol, size_t count) {
    for (size_t i = 0; i < count; ++i) {
      if (protocol != "h2" || i % kStreamsPerConnection == 0) connect(protocol);
      size_t group = i % progress_.groups;
      std::string selector =
          progress_.groups > 1 ? fmt::format("&labelSelector=group%3D{}", group) : "";
      connections_.back().get(fmt::format("{}?watch=1{}", path_, selector),
                              &watchers_.emplace_back(progress_, group));
      await("a watch", [&] { return i < progress_.watching + kMaxOpening; });
    }
    await("the last watch", [&] { return progress_.watching == count; });
  }

  // Doesn't wait for answers between writes, so a slow server shows in the delays.
  void write(size_t count, int64_t per_second) {
    size_t events = count * (watchers_.size() / progress_.groups);
    progress_.delays.reserve(events);
    int64_t due = now_ns();
    for (size_t i = 0; i < count; ++i, due += kSecond / per_second) {
      while (now_ns() < due) receive(due);
      progress_.sent.push_back(now_ns());
      std::string object = fmt::format(
          R"({{"metadata":{{"name":"w{}","labels":{{"group":"{}"}}}},"data":{{"value":"{}"}}}})", i,
          i % progress_.groups, std::string(kValueBytes, 'x'));
      connections_.front().post(path_, std::move(object), &writer_);
    }
    await("the last event", [&] { return progress_.delays.size() == events; });
  }

  std::vector<int64_t>& delays() { return progress_.delays; }

 private:
  StreamConnection& connect(const std::string& protocol) {
    StreamConnection& connection = connections_.emplace_back(access_, tls_.get(), protocol);
    epoll_event interest{EPOLLIN, {&connection}};
    epoll_ctl(poller_, EPOLL_CTL_ADD, connection.descriptor(), &interest);
    return connection;
  }

  void receive(int64_t until) {
    epoll_event ready[64];
    int64_t ms = std::max<int64_t>(0, until - now_ns() + 999'999) / 1'000'000;
    int count = epoll_wait(poller_, ready, std::size(ready), static_cast<int>(ms));
    for (int i = 0; i < count; ++i) static_cast<StreamConnection*>(ready[i].data.ptr)->read();
  }

  template <class F>
  void await(std::string_view what, F done) {
    for (int64_t deadline = now_ns() + kPatience; !done(); receive(deadline)) {
      if (now_ns() > deadline) abort_load(fmt::format("timed out waiting for {}", what));
    }
  }

  ApiAccess access_;
  TlsContext tls_ = tls_context(access_);
  std::string ns_ = fmt::format("fanout-{}", now_ns());
  std::string path_ = fmt::format("/api/v1/namespaces/{}/configmaps", ns_);
  int poller_ = epoll_create1(0);
  Progress progress_;
  Writer writer_;
  std::deque<Watcher> watchers_;
  std::deque<StreamConnection> connections_;  // the first is the writer's
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 8) return 2;
  pid_t gateway = std::atoi(argv[2]);
  size_t watchers = std::stoul(argv[4]), groups = std::stoul(argv[5]), rate = std::stoul(argv[6]);
  if (groups == 0 || rate == 0 || watchers % groups != 0) return 2;
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);

  Load load(read_kubeconfig(argv[1]), groups);
  size_t bytes_before = resident_bytes(gateway);
  load.open_watches(argv[3], watchers);
  size_t bytes_open = resident_bytes(gateway), gateway_cpu = cpu_ns(gateway), own_cpu = cpu_ns(0);
  int64_t began = now_ns();
  load.write(rate * std::stoul(argv[7]), static_cast<int64_t>(rate));
  print_figures(now_ns() - began, load.delays(),
                {{"gateway_cpu_ns", cpu_ns(gateway) - gateway_cpu},
                 {"load_cpu_ns", cpu_ns(0) - own_cpu},
                 {"gateway_bytes_before", bytes_before},
                 {"gateway_bytes_open", bytes_open},
                 {"gateway_bytes_after", resident_bytes(gateway)}});
}

#include "tests/sim/cluster/volumes.h"

#include <algorithm>
#include <filesystem>
#include <optional>

#include "services/common/host/os/files.h"
#include "tests/sim/cluster/delays.h"

namespace kubus::sim {
namespace {

using kubelet::CopyPass;
using kubelet::MoveFiles;
using kubelet::PeerAnswer;

// The connection of one pass.
struct CopyLink {
  Machine &source, &target;
  std::string volume;
  bool closed = false;
  std::optional<Status> answer = {};
};

// One end of it. It polls with its own process's timers, so a pause or a kill affects only that
// end.
class LinkEnd {
 public:
  LinkEnd(bus::Ports ports, std::shared_ptr<CopyLink> connection)
      : link(std::move(connection)), delays(ports) {}
  ~LinkEnd() { link->closed = true; }

  // Calls `step` while the cables work, until it returns true. Gives up after about 20 s without.
  void poll(const std::function<bool()>& step, const MoveFiles::Done& done, int silent = 0) {
    delays.add(200, [=, this] {
      if (silent == 200) return done(Error(Code::kTimeout, "the other end no longer responds"));
      if (!link->source.reaches(link->target) || !link->target.reaches(link->source))
        return poll(step, done, silent + 1);
      if (!step()) poll(step, done);
    });
  }

  std::shared_ptr<CopyLink> link;
  Delays delays;
};

Status link_closed() {
  return Error(Code::kUnavailable, "the other end has gone");
}

class SimSender : public MoveFiles::Sender {
 public:
  SimSender(Cluster& cluster, bus::Ports ports, std::shared_ptr<CopyLink> link)
      : cluster_(cluster), end_(ports, std::move(link)) {}

  void receive(const CopyPass& pass, MoveFiles::Done done) override {
    if (!pass.round.empty()) return receive_round(pass, done);
    std::string directory = volume_path(end_.link->target, pass.directory);
    std::filesystem::create_directories(directory);
    (void)write_in_place(directory + kDataFile, "a part");
    auto step = [=, this] {
      if (end_.link->closed) return done(link_closed()), true;
      std::string rows =
          read_or_empty(volume_path(end_.link->source, end_.link->volume) + kDataFile);
      // The bytes are in buffers now, and arrive even if the source gives up.
      end_.delays.add(2000, [=] {
        done(write_in_place(directory + kDataFile, pass.last ? rows : rows + ", not verified"));
      });
      return true;
    };
    end_.poll(step, done);
  }
  void answer(Status status) override {
    const bool is_lost = status && cluster_.strikes("lost acknowledgements", 15);
    end_.link->answer = is_lost ? link_closed() : std::move(status);
  }

 private:
  void receive_round(const CopyPass& pass, const MoveFiles::Done& done) {
    constexpr uint64_t kStepMs = 400;
    const std::string from = kubelet::folder_of_rounds(end_.link->source.directory, pass.directory),
                      to = kubelet::folder_of_rounds(end_.link->target.directory, pass.directory);
    std::filesystem::create_directories(to + pass.round);
    (void)write_in_place(to + pass.round + kDataFile, "a part");
    auto arrive = [=, this] {
      if (end_.link->closed || cluster_.strikes("broken streams", 15)) return done(link_closed());
      if (Status s = end_.link->target.pool.check_writable(); !s) return done(s);
      if (!exists(from + pass.round) || !exists(from + pass.parent) || !exists(to + pass.parent))
        return done(Error(Code::kInternal, "a snapshot of the stream is missing"));
      const bool fits = rows_in(from + pass.parent) == rows_in(to + pass.parent);
      end_.link->target.pool.write_unsynced(
          to + pass.round, fits ? rows_in(from + pass.round) : "changes to other files");
      end_.delays.add(kStepMs, [=, this] {
        end_.link->target.pool.sync();
        done({});
      });
    };
    end_.delays.add(kStepMs + end_.link->source.pool.import_ms,
                    [=, this] { end_.poll([arrive] { return arrive(), true; }, done); });
  }

  Cluster& cluster_;
  LinkEnd end_;
};

// The asker's end of MoveFiles::ask().
struct Question {
  void finish(const Result<PeerAnswer>& answer) {
    if (done) std::exchange(done, nullptr)(answer);
  }

  std::string subject;
  std::function<void(const Result<PeerAnswer>&)> done;
  Machine& asker;
  std::weak_ptr<MoveFiles> askers_files = asker.move_files;
  bool has_connected = false;  // the kernel accepts a connection for a kubelet that hangs
};

class SimMoveFiles : public MoveFiles {
 public:
  SimMoveFiles(Cluster& cluster, Machine& machine, bus::Ports ports)
      : cluster_(cluster), machine_(machine), ports_(ports), delays_(ports) {}

  std::map<std::string, std::string> marks() const override { return machine_.marks; }
  Status set_mark(const std::string& volume, const std::string& text) override {
    machine_.marks[volume] = text;
    if (text.empty()) machine_.marks.erase(volume);
    return {};
  }
  bool has_directory(const std::string& volume) const override { return exists(path(volume)); }
  Status check_room(const std::string&, int64_t) const override { return {}; }

  void ask(const Peer& peer, const std::string& subject,
           std::function<void(const Result<PeerAnswer>&)> done) override {
    auto question = std::make_shared<Question>(subject, std::move(done), machine_);
    delays_.add(100,
                [this, question, &other = cluster_.machine(peer.node)] { dial(other, question); });
    delays_.add_exactly(std::chrono::milliseconds(2000 + ports_.random.below(1000)), [question] {
      question->finish(
          Error(question->has_connected ? Code::kUnavailable : Code::kTimeout, "it is silent"));
    });
  }

  void measure(const std::string& volume, std::function<void(Result<int64_t>)> done) override {
    delays_.add(kDiskMs, [=, this] {
      done(has_directory(volume) ? Result<int64_t>(4096) : Error(Code::kInvalid, "it is missing"));
    });
  }

  Work send(const Destination& to, const CopyPass& pass, std::function<void(int64_t)>,
            Done done) override {
    Machine& target = cluster_.machine(to.node);
    auto link = std::make_shared<CopyLink>(CopyLink{machine_, target, pass.directory});
    auto await_answer = [link, done] {
      if (!link->answer && !link->closed) return false;
      return done(link->answer.value_or(link_closed())), true;
    };
    auto end = std::make_shared<LinkEnd>(ports_, link);
    auto connect = [=, source = end.get()] {
      auto other = std::static_pointer_cast<SimMoveFiles>(link->target.move_files.lock());
      if (!other) return done(link_closed()), true;
      other->admit(to.request, link);
      return source->poll(await_answer, done), true;
    };
    end->poll(connect, done);
    return end;
  }

  void retire(const std::string& volume, const std::string& kept_as, Done done) override {
    on_disk(std::move(done), [from = path(volume), to = path(kept_as)] {
      if (exists(from) && !exists(to)) std::filesystem::rename(from, to);
    });
  }
  void discard(const std::string& volume, Done done) override {
    if (Status s = machine_.pool.check_writable(); !s)
      return delays_.add(kDiskMs, [=] { done(s); });
    on_disk(std::move(done), [at = path(volume)] { std::filesystem::remove_all(at); });
  }

 private:
  static constexpr uint64_t kDiskMs = 300;

  std::string path(const std::string& volume) const { return volume_path(machine_, volume); }
  void dial(const Machine& other, const std::shared_ptr<Question>& question) {
    if (!machine_.reaches(other)) return;
    question->has_connected = other.reaches(machine_);
    const auto files = std::static_pointer_cast<SimMoveFiles>(other.move_files.lock());
    if (!files || !files->on_question) {
      if (question->has_connected) question->finish(link_closed().error());
      return;
    }
    bus::Duration delay =
        cluster_.on_request ? cluster_.on_request(machine_, question->subject) : bus::Duration();
    if (cluster_.strikes("late requests", 20))
      delay += std::chrono::milliseconds(ports_.random.below(15'000));
    files->delays_.add_exactly(delay, [peer = files.get(), question] { peer->answer(question); });
  }
  void answer(const std::shared_ptr<Question>& question) {
    const PeerAnswer answer = on_question(question->subject);
    if (cluster_.on_answer) cluster_.on_answer(question->subject, answer);
    const auto files = std::static_pointer_cast<SimMoveFiles>(question->askers_files.lock());
    if (!files || !machine_.reaches(question->asker) || cluster_.strikes("lost answers", 20))
      return;
    // A late answer can be outdated.
    files->delays_.add(cluster_.strikes("late answers", 10) ? 2900 : 100,
                       [question, answer] { question->finish(answer); });
  }
  void admit(const kubelet::CopyRequest& request, const std::shared_ptr<CopyLink>& link) {
    delays_.add(10, [this, request, sender = std::make_shared<SimSender>(cluster_, ports_, link)] {
      if (on_sender) on_sender(request, sender);
    });
  }
  // The kubelet can die before the change, or between the change and its result.
  void on_disk(Done done, std::function<void()> change) {
    delays_.add(kDiskMs, [this, done = std::move(done), change = std::move(change)] {
      change();
      machine_.pool.sync();
      delays_.add(kDiskMs, [done] { done({}); });
    });
  }

  Cluster& cluster_;
  Machine& machine_;
  bus::Ports ports_;
  Delays delays_;
};

class SlowRuntime : public kubelet::FakeRuntime {
 public:
  SlowRuntime(Cluster& cluster, bus::Ports ports)
      : FakeRuntime(ports.clock), cluster_(cluster), delays_(ports) {}

  void start_container(const std::string& id, Done<void> done) override {
    FakeRuntime::start_container(id, std::move(done));
    if (cluster_.on_containers) cluster_.on_containers();
  }
  void stop_container(const std::string& id, const std::string& signal, int64_t grace_seconds,
                      Done<void> done) override {
    delays_.add(3000, [=, this] {
      if (cluster_.on_containers) cluster_.on_containers();
      FakeRuntime::stop_container(id, signal, grace_seconds, done);
    });
  }

 private:
  Cluster& cluster_;
  Delays delays_;
};

}  // namespace

std::shared_ptr<MoveFiles> make_move_files(Cluster& cluster, Machine& machine, bus::Ports ports) {
  auto out = std::make_shared<SimMoveFiles>(cluster, machine, ports);
  machine.move_files = out;
  return out;
}

std::unique_ptr<kubelet::FakeRuntime> make_slow_runtime(Cluster& cluster, Machine& machine) {
  return std::make_unique<SlowRuntime>(cluster, machine.host.ports());
}

}  // namespace kubus::sim

#include "services/gateway/history/rehearsals.h"

#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <csignal>
#include <cstring>
#include <utility>

#include "bus/kit/reports.h"
#include "bus/rehearsal_subjects.h"
#include "schemas/bus/rehearsal_generated.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/memory_limit.h"
#include "services/common/host/os/programs.h"
#include "services/gateway/api/requests.h"
#include "services/history/plan/operations.h"

namespace kubus::gateway::history {
namespace {

constexpr std::chrono::milliseconds kInspectEvery{50};
// The process checks its own time, and has a better message for it.
constexpr std::chrono::seconds kStartAndAnswer{2};

uint64_t resident_bytes(pid_t pid) {
  std::string text = read_or_empty(fmt::format("/proc/{}/statm", pid));
  return leading_integer<uint64_t>(text.substr(text.find(' ') + 1)) *
         static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

// Not fork(): copying a large gateway's page tables would delay its clients. The process inherits
// no connection, and writes to the gateway's log.
Result<pid_t> spawn_rehearsal(std::vector<std::string> argv) {
  std::string name = argv[0];
  if (!name.starts_with('/')) argv[0] = find_program(name);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  pid_t pid = 0;
  int failure = ::posix_spawn(&pid, argv[0].c_str(), &files, nullptr,
                              argument_pointers(argv).data(), environ);
  ::posix_spawn_file_actions_destroy(&files);
  if (failure == 0) return pid;
  return Error(Code::kUnavailable, fmt::format("the control plane can't start the program {}: {}",
                                               name, std::strerror(failure)));
}

Error early_end(int status) {
  std::string how = WIFSIGNALED(status) ? fmt::format("by signal {}", WTERMSIG(status))
                                        : fmt::format("with exit code {}", WEXITSTATUS(status));
  bool was_killed = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
  return {Code::kUnavailable, fmt::format("the rehearsal ended {} before it had an answer; {}", how,
                                          was_killed ? "the machine may be short of memory"
                                                     : "the gateway's log may have the reason")};
}

std::unique_ptr<wire::AdmittedObjectT> admitted_object(size_t operation,
                                                       const boost::json::value& value) {
  auto out = std::make_unique<wire::AdmittedObjectT>();
  out->operation = static_cast<uint32_t>(operation);
  out->api_version = text_in(value, "apiVersion");
  out->kind = text_in(value, "kind");
  // The rehearsal reports a missing object.
  if (auto bytes =
          codec::from_value(plan::admitted_kind(out->api_version, out->kind), value, nullptr))
    out->object = *std::move(bytes);
  return out;
}

Buffer packed_question(const wire::RehearsalQuestionT& message) {
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::RehearsalQuestion::Pack(builder, &message));
  return {builder.GetBufferPointer(), builder.GetBufferPointer() + builder.GetSize()};
}

}  // namespace

class Rehearsals::Run {
 public:
  Run(Rehearsals& owner, RehearsalRequest request, Done done)
      : owner_(owner),
        request_(std::move(request)),
        done_(std::move(done)),
        name_(owner.ports_.random.suffix(12)),
        end_(owner.ports_.clock.now() + owner.options_.max_time + kStartAndAnswer),
        answers_(owner.ports_.bus.subscribe(bus::rehearsal_answers(owner.subjects_, name_),
                                            [this](const bus::Message& m) { on_answer(m); })) {
    std::vector<std::string> argv = owner.options_.command;
    argv.insert(argv.end(), {"--run", name_});
    auto pid = spawn_rehearsal(std::move(argv));
    pid_ = pid ? *pid : 0;
    pid ? inspect() : finish(pid.error());
  }
  ~Run() { kill(); }
  Run(const Run&) = delete;

 private:
  void kill() {
    if (pid_ == 0) return;
    ::kill(pid_, SIGKILL);
    owner_.killed_.push_back(std::exchange(pid_, 0));
    owner_.reap();
  }

  void finish(Result<std::string> result) {
    kill();
    timer_.reset();
    if (done_) std::exchange(done_, nullptr)(std::move(result));
  }

  void inspect() {
    const RehearsalOptions& options = owner_.options_;
    int status = 0;
    if (::waitpid(pid_, &status, WNOHANG) != 0) {
      pid_ = 0;
      return finish(early_end(status));
    }
    if (resident_bytes(pid_) > options.max_bytes) {
      return finish(Error(Code::kTooLarge,
                          fmt::format("the rehearsal needs more than its limit of {} MiB of memory",
                                      options.max_bytes >> 20)));
    }
    if (owner_.ports_.clock.now() >= end_) {
      return finish(
          Error(Code::kTimeout, fmt::format("the rehearsal needs more than its limit of {} seconds",
                                            options.max_time.count())));
    }
    timer_ = owner_.ports_.clock.after(kInspectEvery, [this] { inspect(); });
  }

  void on_answer(const bus::Message& message) {
    ByteView bytes = message.payload.view();
    flatbuffers::Verifier verifier(bytes.data(), bytes.size());
    if (!verifier.VerifyBuffer<wire::RehearsalAnswer>()) return;
    const auto* answer = flatbuffers::GetRoot<wire::RehearsalAnswer>(bytes.data());
    if (const auto* plan = answer->plan())
      return finish(kit::report_as_text(kit::Report::kPlanAnswer, {plan->data(), plan->size()}));
    if (const wire::Failure* failure = answer->failure()) {
      return finish(
          Error(code_of_reason(text_of(failure->reason())), string_of(failure->message())));
    }
    bus::Subject subject = bus::rehearsal_question(owner_.subjects_, name_, request_.asker);
    for (const Buffer& part : request_.messages) {
      if (!owner_.ports_.bus.publish(subject, part))
        return finish(Error(Code::kUnavailable, "the bus didn't take the question; retry"));
    }
  }

  Rehearsals& owner_;
  RehearsalRequest request_;
  Done done_;  // null once it was called
  std::string name_;
  bus::Instant end_;
  pid_t pid_ = 0;
  std::unique_ptr<bus::Subscription> answers_;
  std::unique_ptr<bus::Timer> timer_;
};

Rehearsals::Rehearsals(bus::Ports ports, const bus::Subjects& subjects, RehearsalOptions options)
    : ports_(ports), subjects_(subjects), options_(std::move(options)) {
  constexpr uint64_t kMaxBytes = uint64_t{4} << 30;
  if (options_.max_bytes == 0) options_.max_bytes = std::min(memory_limit() / 4, kMaxBytes);
}

Rehearsals::~Rehearsals() {
  for (pid_t pid : killed_) ::waitpid(pid, nullptr, 0);
}

RehearsalRequest Rehearsals::request_for(const plan::Question& question, const HttpRequest& client,
                                         const std::string& actor) const {
  RehearsalRequest out{actor.empty() ? "gateway" : actor, {}};
  for (size_t i = 0; i < question.operations.size(); ++i) {
    if (question.operations[i].admitted.is_null()) continue;
    wire::RehearsalQuestionT part;
    part.admitted = admitted_object(i, question.operations[i].admitted);
    out.messages.push_back(packed_question(part));
  }
  wire::RehearsalQuestionT last;
  last.plan = kit::encode_report(kit::Report::kPlanQuestion, plan::question_json(question));
  last.time = options_.time_ns;
  last.limit_ms = std::chrono::milliseconds(options_.max_time).count();
  if (actor.empty()) {
    // The store has permitted an impersonation in an earlier request of this plan.
    wire::RequestT named;
    set_identity(client, &named);
    last.on_behalf_of = std::move(named.impersonate ? named.impersonate : named.on_behalf_of);
  }
  out.messages.push_back(packed_question(last));
  return out;
}

std::shared_ptr<void> Rehearsals::start(RehearsalRequest request, Done done) {
  return std::make_shared<Run>(*this, std::move(request), std::move(done));
}

void Rehearsals::reap() {
  std::erase_if(killed_, [](pid_t pid) { return ::waitpid(pid, nullptr, WNOHANG) != 0; });
  reaping_ = killed_.empty() ? nullptr : ports_.clock.after(kInspectEvery, [this] { reap(); });
}

}  // namespace kubus::gateway::history

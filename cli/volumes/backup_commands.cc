#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <tuple>

#include "cli/objects/printer.h"
#include "cli/output/standard_stream.h"
#include "cli/streams/pod_streams.h"
#include "cli/volumes/commands.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/backups/job.h"
#include "services/common/kinds/backups/user_names.h"
#include "services/common/kinds/backups/user_order.h"
#include "services/common/net/bytestream/tickets.h"
#include "services/history/inquiry/people.h"

namespace kubus::cli {
namespace backup_commands {
namespace {

using backups::UserOrder;
using Action = UserOrder::Action;
using OnAnswer = std::function<Status(const wire::BackupAnswerT&)>;

Status print_answer(const wire::BackupAnswerT& answer) {
  if (!answer.line.empty()) fmt::print("{}\n", printable(answer.line));
  // A command's output can have secrets, and anything else than a terminal may be a log.
  for (const std::string& line : split(::isatty(STDOUT_FILENO) ? answer.output : "", '\n'))
    fmt::print("  | {}\n", printable(line));
  std::fflush(stdout);
  return {};
}

class Command {
 public:
  Command(const Invocation& call, Session& session, backups::ClaimName claim)
      : call_(call),
        session_(session),
        ns_(std::move(claim.ns)),
        claim_(std::move(claim.name)),
        dialer_(open_dialer(session)) {}

  Status save() { return ask_machines({Action::kSave, claim_}, print_answer); }

  Status restore() {
    const OptionValues& options = call_.options;
    if (claim_.empty()) return Error(Code::kBadRequest, "name a claim");
    auto source = options.given("from") ? backups::parse_claim_name(options.text("from"), ns_)
                                        : backups::ClaimName{ns_, claim_};
    auto found =
        source ? Command(call_, session_, *source).choose(/*avoids_torn=*/true) : source.error();
    if (!found) return found.error();
    machine_ = found->machine;
    fmt::print("restoring {}\n", printable(found->backup.name));
    std::fflush(stdout);
    Status s = ask({.action = options.flag("replace") ? Action::kReplace : Action::kRestore,
                    .claim = claim_,
                    .backup = found->backup.name,
                    .source = *source},
                   print_answer);
    // The machine has just sent its list, but one of 0.4.0 ignores this order.
    if (!s && !reached_ && s.error().code == Code::kUnavailable)
      s.error().message += ". It may also need `kubus upgrade`";
    return s;
  }

  Status list() {
    if (Status s = find_backups(); !s) return s;
    if (found_.empty() && !claim_.empty()) {
      auto claim = session_.get({&schema::builtin_kind("", "persistentvolumeclaims"), ns_, claim_});
      if (!claim && claim.error().code == Code::kNotFound) {
        return Error(Code::kNotFound,
                     fmt::format("pvc/{0} doesn't exist in {1}, and has no backup; `kubus volume "
                                 "backups -n {1}` lists the backups of all claims",
                                 claim_, ns_));
      }
    }
    std::vector<std::vector<std::string>> rows{{"BACKUP", "CLAIM", "TIME", "BY", "WARNING"}};
    for (const auto& [key, found] : found_) {
      const wire::ClaimBackupT& b = found.backup;
      rows.push_back({printable(b.name), printable(b.claim), codec::format_time(b.time),
                      b.by_user ? "a user" : "the cluster", printable(b.warning)});
    }
    fmt::print("{}", found_.empty() ? "no backups\n" : align(rows));
    return {};
  }

  Status files() {
    return read(call_.options.flag("recursive") ? Action::kAllFiles : Action::kFiles,
                STDOUT_FILENO);
  }

  // The file gets its name once it is whole.
  Status fetch() {
    std::string to = call_.options.text("to");
    if (to == "-") return read(Action::kFetch, STDOUT_FILENO);
    std::error_code ignored;
    if (to.empty() || std::filesystem::is_directory(to, ignored))
      to = std::filesystem::path(to) / std::filesystem::path(path()).filename();
    if (exists(to)) return Error(Code::kAlreadyExists, to + " exists; name another file with --to");
    std::string partial = std::filesystem::path(to).replace_filename("kubus-partial-XXXXXX");
    const int file = ::mkostemp(partial.data(), O_CLOEXEC);
    if (file < 0) return errno_error(to);
    Status s = read(Action::kFetch, file);
    if (s && (::fsync(file) != 0 || ::rename(partial.c_str(), to.c_str()) != 0))
      s = errno_error(to);
    ::close(file);
    if (!s) ::unlink(partial.c_str());
    if (s) fmt::print("fetched {}\n", printable(to));
    return s;
  }

 private:
  struct Found {
    wire::ClaimBackupT backup;
    std::string machine;
  };

  std::string path() const {
    if (call_.words.size() < 3) return "";
    const std::string normal = std::filesystem::path(call_.words[2]).lexically_normal();
    return normal == "." ? "" : std::string(trimmed(normal, "/"));
  }

  Result<kit::Answer> connect(const UserOrder& order) {
    wire::ConnectT options;
    options.container = machine_;
    options.command = order.words();
    auto request =
        connect_request({ns_, claim_}, std::string(backups::kUserStream), std::move(options));
    request.operations[0]->resource = "persistentvolumeclaims";
    auto answer = session_.call(std::move(request));
    if (answer || answer.error().code != Code::kNotFound) return answer;
    return Error(Code::kUnavailable, "the cluster is of an earlier release; root must upgrade it");
  }

  // Sends the order to `machine_`. Bytes are confirmed as they are used, which bounds the memory.
  Status ask(const UserOrder& order, const OnAnswer& on_answer) {
    reached_ = false;
    auto reply = connect(order);
    auto ticket = reply ? stream::ticket_of(reply->outcome()) : reply.error();
    if (!ticket) return ticket.error();
    std::string input;
    std::optional<Status> end;
    stream::Stream::Handlers h;
    h.data = [&](stream::Channel, std::string_view bytes) { input.append(bytes); };
    h.ended = [&](const stream::End& e) { end = e.status; };
    const auto stream = dialer_->connect(*ticket, std::move(h));
    for (;;) {
      std::string message;
      if (!session_.run_until(
              [&] { return !(message = backups::take_message(&input)).empty() || end; }))
        return Error(Code::kTimeout, "interrupted");
      if (message.empty()) break;
      reached_ = true;
      auto answer = backups::parse_answer(message);
      if (!answer) return answer.error();
      if (!answer->reason.empty()) return Error(code_of_reason(answer->reason), answer->error);
      if (answer->last) return {};
      if (Status s = on_answer(*answer); !s) return s;
      stream->consumed(message.size());
    }
    if (reached_) return Error(Code::kUnavailable, "the connection to " + machine_ + " was cut");
    if (!*end && end->error().code == Code::kTooManyRequests) return *end;
    return Error(Code::kUnavailable, "the machine " + machine_ +
                                         " has backups, but doesn't answer; root must check that "
                                         "it runs, and that the members reach its TCP port 4229");
  }

  // A backup goes to the first machine that answers. A list is from all that do.
  Status ask_machines(const UserOrder& order, const OnAnswer& on_answer) {
    auto reply = connect(order);
    if (!reply) return reply.error();
    const auto machines = split(string_of(reply->outcome().continue_token()), ',');
    bool has_answer = false;
    for (const std::string& machine : machines) {
      machine_ = machine;
      Status s = ask(order, on_answer);
      has_answer |= s.ok();
      if (session_.interrupted() || (order.action == Action::kSave && reached_)) return s;
      if (!has_answer && machine == machines.back()) return s;
      if (!s) fmt::print(stderr, "Warning: {}\n", printable(s.error().message));
    }
    return {};
  }

  Status find_backups() {
    return ask_machines({Action::kList, claim_}, [this](const wire::BackupAnswerT& answer) {
      if (const auto& b = answer.backup) found_[{b->time, b->name, b->claim}] = {*b, machine_};
      return Status();
    });
  }

  // Returns the backup that --backup names, or else the newest.
  Result<Found> choose(bool avoids_torn) {
    if (Status s = find_backups(); !s) return s.error();
    const std::string wanted = call_.options.text("backup");
    std::erase_if(found_, [&](const auto& one) {
      return call_.options.given("backup") && one.second.backup.name != wanted;
    });
    if (found_.empty()) {
      return Error(Code::kNotFound,
                   fmt::format("pvc/{} has no {}backup; see `kubus volume backups`", claim_,
                               wanted.empty() ? "" : "such "));
    }
    const Found& newest = found_.rbegin()->second;
    const auto sound = std::find_if(found_.rbegin(), found_.rend(),
                                    [](const auto& one) { return !one.second.backup.torn; });
    if (!avoids_torn || !newest.backup.torn || sound == found_.rend()) return newest;
    auto age = [&](const Found& one) {
      return inquiry::time_ago(one.backup.time * std::nano::den, session_.now_ns());
    };
    fmt::print(stderr,
               "Warning: the newest backup, from {}, may have a corrupt database; --backup {} "
               "takes it. This one is from {}, and lacks all later writes\n",
               age(newest), printable(newest.backup.name), age(sound->second));
    return sound->second;
  }

  // Writes files' names or one file's bytes from the chosen backup to the descriptor.
  Status read(Action action, int descriptor) {
    const auto found = choose(/*avoids_torn=*/false);
    if (!found) return found.error();
    const wire::ClaimBackupT& backup = found->backup;
    machine_ = found->machine;
    fmt::print(stderr, "reading {}\n", printable(backup.name));
    if (!backup.warning.empty()) fmt::print(stderr, "Warning: {}\n", printable(backup.warning));
    StandardStream out(session_.host().loop(), descriptor);
    Status s = ask({action, claim_, backup.name, path()}, [&](const auto& answer) -> Status {
      if (const auto& f = answer.file) {
        const auto time = codec::parse_time(f->modified);
        out.write(fmt::format("{:<8}{:>13}   {}   {}\n", printable(f->type), f->bytes,
                              codec::format_time(time.value_or(0)), printable(f->path)));
      }
      out.write(as_text(answer.data));
      session_.run_until([&] { return out.queued() == 0; });
      if (out.has_lost_output()) return Error(Code::kUnavailable, "the reader has left");
      return {};
    });
    return out.has_lost_output() ? out.written() : s;
  }

  const Invocation& call_;
  Session& session_;
  std::string ns_, claim_, machine_;
  std::unique_ptr<stream::StreamDialer> dialer_;
  bool reached_ = false;  // by the last ask()
  // By time, name and claim, because machines can share a destination.
  std::map<std::tuple<int64_t, std::string, std::string>, Found> found_;
};

template <Status (Command::*kStep)()>
Status run(const Invocation& call, const std::string& claim) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  std::unique_ptr<bus::Timer> timer;
  if (*timeout)
    timer = (*session)->host().ports().clock.after(**timeout, [&] { (*session)->interrupt(); });
  return (Command(call, **session, {call.options.text("namespace"), claim}).*kStep)();
}

void declare(Options* options) {
  options->text("backup", "NAME", "The backup (default: the newest)");
  options->text("from", "[NAMESPACE/]CLAIM", "Take a backup of this other claim");
  options->flag("replace", "The claim may have files; they are set aside");
  options->flag("recursive,R", "Also list the subdirectories");
}

VolumeTopic topic() {
  return {.commands =
              {{{"backup",
                 "Save a claim, or all of a namespace, at the destination that root has defined"},
                "[CLAIM]",
                0,
                1,
                run<&Command::save>},
               {{"backups", "List the backups of claims, also the scheduled ones"},
                "[CLAIM]",
                0,
                1,
                run<&Command::list>},
               {{"files", "List a directory of a backup", "backup recursive"},
                "CLAIM [PATH]",
                1,
                2,
                run<&Command::files>},
               {{"fetch",
                 "Copy one file of a backup to this computer",
                 "backup to",
                 "",
                 {{"to", "The file to write, or - for standard output"}}},
                "CLAIM PATH [--to FILE|-]",
                2,
                2,
                run<&Command::fetch>},
               {{"restore", "Put all files of a backup into a claim that no Pod uses",
                 "backup from replace"},
                "CLAIM [--backup NAME] [--from CLAIM] [--replace]",
                1,
                1,
                run<&Command::restore>}},
          .examples = {{"kubus volume backup data -n shop"},
                       {"kubus volume fetch data uploads/logo.png -n shop"},
                       {"kubus volume restore data --replace -n shop"},
                       {"kubus volume restore data --from shop/data -n staging"}},
          .declare = declare};
}

}  // namespace
}  // namespace backup_commands

VolumeTopic backup_topic() {
  return backup_commands::topic();
}

}  // namespace kubus::cli

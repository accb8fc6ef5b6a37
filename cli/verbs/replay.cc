#include <unistd.h>

#include <cstdio>

#include "agents/machine/interface/private_replay.h"
#include "cli/command/session.h"
#include "cli/history/event_reader.h"
#include "cli/history/export.h"
#include "cli/history/replay_program.h"
#include "cli/history/replay_session.h"
#include "cli/history/text_replay.h"
#include "cli/objects/resources.h"
#include "cli/output/terminal.h"
#include "services/common/host/os/files.h"
#include "services/history/records/file/file.h"

namespace kubus::cli::verb_replay {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  options->text("from", "POINT", "Start: a revision, time or age (default: the entire history)");
  options->text("to", "POINT", "End (default: now)");
  options->text("speed", "SPEED", "1: real time; 10: ten times as fast; max; step: on request",
                "1");
  add_filter_options(options);
  options->text("output,o", "FORMAT",
                "diff (for people), line, json, cloudevents or none (count events); default: diff "
                "on a terminal, otherwise line");
  options->text("republish", "NAME", "Publish the events on the bus as cluster replay.NAME");
  options->text("serve", "ADDRESS:PORT",
                "Serve the state as a read-only Kubernetes API; port 0: any free port");
  options->flag("paused", "With --republish and --serve: start paused");
  options->flag("wait", "With --republish: start when a program follows, and stay after the end");
  options->flag("run", "Play to the program after `--`, by default at full speed");
  options->list("may", "RIGHT", "With --run: the program's rights (default: follow and read)")
      .take_several();
  options->text(
      "timeout", "TIME",
      "With --run: time for the program to follow, and to end after the last event; 0: no limit",
      "30s");
  options->text("name", "NAME", "Name for `kubus replay control`");
}

Result<bus::LaneId> lane_of(Session& session, const Invocation& call, EventSelection* selection) {
  if (!call.words.empty()) return lane_for(session, call, selection->filters());
  // The store leaves out what the user may not watch.
  const std::vector<std::string>& namespaces = selection->filters().front().namespaces;
  bus::LaneId lane{.ns = !namespaces.empty() ? namespaces.front() : call.remote ? "*" : ""};
  selection->rely_on_lane();  // which also has the Namespace object
  return lane;
}

// Pipes get lines, which scripts have relied on since before there were sentences.
Result<std::optional<EventPrinter::Output>> output_of(const Invocation& call) {
  std::string word = call.options.text("output");
  if (word.empty()) word = Terminal::is_terminal(STDOUT_FILENO) ? "diff" : "line";
  if (word == "none") return std::optional<EventPrinter::Output>();
  auto output = EventPrinter::output_of(word);
  if (!output) return Error(Code::kBadRequest, "-o must be diff, line, json, cloudevents or none");
  return std::optional(*output);
}

Status control(const Invocation& call) {
  if (call.words.size() < 3)
    return Error(Code::kBadRequest,
                 "name a replay and a command, as in `kubus replay control night pause`");
  std::string command;
  for (size_t i = 2; i < call.words.size(); ++i)
    command += (command.empty() ? "" : " ") + call.words[i];
  auto session = open_machine_session(call);
  if (!session) return session.error();
  auto answer = send_command(**session, call.words[1], command);
  if (!answer) return answer.error();
  std::printf("%s\n", answer->c_str());
  return {};
}

std::string name_of(const Invocation& call, const std::string& otherwise) {
  std::string name = call.options.text("name");
  return name.empty() ? otherwise : name;
}

constexpr const char* kKeys =
    "space pauses, n steps, + and - change the speed, < and > seek by a minute, q quits";

Status print(const Invocation& call, const replay::Speed& speed) {
  auto selection = EventSelection::of(call);
  if (!selection) return selection.error();
  auto output = output_of(call);
  if (!output) return output.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto lane = lane_of(**session, call, &*selection);
  if (!lane) return lane.error();
  auto range = range_of(**session, call.options.text("from"), call.options.text("to"));
  if (!range) return range.error();
  const TextReplayOptions play{.lane = *std::move(lane),
                               .range = *range,
                               .speed = speed,
                               .output = *output,
                               .ns = call.options.text("namespace"),
                               .name = name_of(call, "r" + std::to_string(::getpid()))};
  if (speed.mode != replay::Speed::Mode::kMax && (*session)->is_remote()) {
    std::fprintf(stderr, "%s\n", kKeys);
  } else if (speed.mode != replay::Speed::Mode::kMax) {
    std::fprintf(stderr, "replay %s: %s; or kubus replay control %s …\n", play.name.c_str(), kKeys,
                 play.name.c_str());
  }
  return replay_text(**session, *selection, play);
}

// Appends the range as options of kubus-replay.
Status add_range(const Invocation& call, int64_t now_ns, std::vector<std::string>* out) {
  for (const char* end : {"from", "to"}) {
    auto at = parse_point(std::string("--") + end, call.options.text(end), now_ns);
    if (!at) return at.error();
    std::string name = std::string("--") + end;
    if (at->revision != 0)
      out->insert(out->end(), {name + "-revision", std::to_string(at->revision)});
    if (at->time_ns != 0) out->insert(out->end(), {name + "-time", std::to_string(at->time_ns)});
  }
  bool full_speed = call.options.flag("run") && !call.options.given("speed");
  out->insert(out->end(), {"--speed", full_speed ? "max" : call.options.text("speed")});
  if (call.options.flag("paused")) out->push_back("--paused");
  return {};
}

// Without --file, the replay exports the history of the cluster `live`.
Result<PrivateReplayOptions> private_options(const Invocation& call, Session* live) {
  PrivateReplayOptions out;
  out.file = call.options.text("file");
  int64_t now = live != nullptr ? live->now_ns() : 0;
  if (!out.file.empty()) {
    auto file = archive::FileReader::open(out.file);
    if (!file) return file.error();
    now = (*file)->header().time_ns;
  }
  if (live != nullptr && call.options.has("from")) {
    auto start = start_after(*live, "--from", call.options.text("from"));
    if (!start) return start.error();
  }
  if (Status s = add_range(call, now, &out.range); !s) return s.error();
  if (!out.file.empty()) return out;
  out.fetch = [live](const std::string& path) -> Status {
    auto fetched = fetch_archive(*live, {.path = path});
    return fetched ? Status() : Status(fetched.error());
  };
  return out;
}

// Returns null with --file.
Result<std::unique_ptr<Session>> open_live(const Invocation& call) {
  if (!call.options.text("file").empty()) return std::unique_ptr<Session>();
  return open_machine_session(call);
}

Status play_to(const Invocation& call, const replay::Speed& speed) {
  if (call.words.empty())
    return Error(Code::kBadRequest, "name the program, as in `--run -- python3 watch.py`");
  for (std::string other : {"serve", "republish", "paused", "namespace", "output"}) {
    if (call.options.given(other) && !(other == "namespace" && call.adds_namespace))
      return Error(Code::kBadRequest, "--run can't be combined with --" + other);
  }
  if (speed.mode == replay::Speed::Mode::kStep)
    return Error(Code::kBadRequest, "--run can't be combined with --speed step");
  auto live = open_live(call);
  if (!live) return live.error();
  auto options = private_options(call, live->get());
  if (!options) return options.error();
  options->name = name_of(call, "past");
  options->may = call.options.list("may");
  if (options->may.empty())
    options->may = {"watch:*",         "history:*",          "watch:secrets",
                    "get:secrets",     "history:secrets",    "watch:lastoutputs",
                    "get:lastoutputs", "history:lastoutputs"};
  auto code = play_to_program(call, *std::move(options));
  if (!code) return code.error();
  call.exit_code = *code;
  return {};
}

Status serve(const Invocation& call) {
  auto live = open_live(call);
  if (!live) return live.error();
  auto options = private_options(call, live->get());
  if (!options) return options.error();
  options->name = name_of(call, "past");
  options->api = call.options.text("serve");
  auto replay = PrivateReplay::start(*options);
  if (!replay) return replay.error();
  live->reset();
  auto session = Session::open((*replay)->layout());
  if (!session) return session.error();
  const std::string& dir = (*replay)->layout().dir;
  std::printf("https://%s:%u serves the replay as a read-only API\n",
              (*replay)->config().address.c_str(), (*replay)->config().api_port);
  std::printf("  export KUBECONFIG=%s\n", (*replay)->layout().kubeconfig().c_str());
  std::printf("  kubus replay control %s state --state %s\n", options->name.c_str(), dir.c_str());
  std::fflush(stdout);
  std::fprintf(stderr, "%s\n", kKeys);
  return control_replay(**session, options->name, **replay);
}

Status republish(const Invocation& call) {
  if (Status s = check_on_machine(call); !s) return s;
  auto session = Session::open(layout_of(call.options.text("state")));
  if (!session) return session.error();
  auto options = private_options(call, session->get());
  if (!options) return options.error();
  options->name = call.options.text("republish");
  options->credentials = (*session)->layout().credentials("replay");
  if (!exists(options->credentials)) {
    return Error(
        Code::kUnavailable,
        "the bus has no user for replays; restart the cluster with `kubus down` and `kubus up`");
  }
  options->range.emplace_back(call.options.flag("wait") ? "--wait" : "--end");
  auto replay = PrivateReplay::start(*options);
  if (!replay) return replay.error();
  std::printf("republishing as cluster replay.%s\n", options->name.c_str());
  std::fflush(stdout);
  std::fprintf(stderr, "%s; or kubus replay control %s …\n", kKeys, options->name.c_str());
  return control_replay(**session, options->name, **replay);
}

Status check_program_options(const OptionValues& options) {
  for (std::string name : {"may", "timeout"}) {
    if (options.given(name) && !options.flag("run"))
      return Error(Code::kBadRequest, "--" + name + " needs --run");
  }
  if (std::string filter = given_filter_option(options);
      !filter.empty() &&
      (options.flag("run") || options.has("serve") || options.has("republish"))) {
    return Error(Code::kBadRequest, "--" + filter +
                                        " selects only printed events; --run, --serve and "
                                        "--republish replay the entire cluster");
  }
  if (options.flag("wait") && !options.has("republish"))
    return Error(Code::kBadRequest, "--wait needs --republish");
  if (options.flag("wait") && options.flag("paused"))
    return Error(Code::kBadRequest, "--wait can't be combined with --paused");
  return {};
}

Status run(const Invocation& call) {
  if (Status s = check_program_options(call.options); !s) return s;
  bool runs = call.options.flag("run");
  if (!runs && !call.words.empty() && call.words[0] == "control") return control(call);
  auto speed = replay::Speed::parse(call.options.text("speed"));
  if (!speed) return speed.error();
  if (runs) return play_to(call, *speed);
  bool serves = !call.options.text("serve").empty(),
       publishes = !call.options.text("republish").empty();
  if (!serves && !publishes) return print(call, *speed);
  if (serves && publishes)
    return Error(Code::kBadRequest, "--serve can't be combined with --republish");
  if (!call.words.empty())
    return Error(Code::kBadRequest, "--serve and --republish always replay the entire cluster");
  return serves ? serve(call) : republish(call);
}

}  // namespace

extern const Verb kVerb{
    .name = "replay",
    .group = VerbGroup::kHistory,
    .summary = "Replay the history at any speed, as text, to programs or as an API",
    .usage = {"replay [KIND[,KIND] [NAME…]] [options]", "replay KIND/NAME… [options]",
              "replay --run [options] -- PROGRAM [ARGUMENT…]",
              "replay control NAME pause|resume|state", "replay control NAME step [N]",
              "replay control NAME seek POINT", "replay control NAME speed SPEED"},
    .details =
        "On a terminal, or with `-o diff`, it prints the sentences of `kubus events`. It has the "
        "same filters.\n\n"
        "With --run, the command starts the program, plays once it follows events, and ends with "
        "its exit code. The client libraries connect to the replay in place of their cluster, and "
        "their feeds end with the recording. With --file, that needs neither a cluster nor root.",
    .examples = {{"kubus replay --from -10m --speed 20", "ten minutes in half a minute"},
                 {"kubus replay --people --from -8h --speed 600", "who changed what overnight"},
                 {"kubus replay pods -A --from 1200 --to 1300 --speed max"},
                 {"kubus replay deployment web --speed step", "n or Enter shows the next event"},
                 {"kubus replay --file incident.kubus --run -- python3 watch.py"},
                 {"kubus replay --serve 127.0.0.1:0 --from -8h --speed 60"},
                 {"kubus replay --republish night --file incident.kubus --speed max"},
                 {"kubus replay control night seek 2026-11-23T02:00:00Z"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
    .subcommands = {{"control", "Pause, resume, step, move or speed up a named replay"}},
};

}  // namespace kubus::cli::verb_replay

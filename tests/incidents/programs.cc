#include "tests/incidents/programs.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>

#include "bus/kit/requests.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/codec/scalars.h"
#include "tests/incidents/traffic.h"

namespace kubus::incidents {
namespace {

struct Instruction {
  Stage& stage;
  Machine& machine;
  Process& process;
  const json::object& fields;

  std::string text(std::string_view field) const {
    return expanded(string_in(fields, field), [this](const std::string& name) {
      auto own = process.variables.find(name);
      return own == process.variables.end() ? machine.fact(name) : own->second;
    });
  }
  int64_t number(std::string_view field) const {
    return parse_integer<int64_t>(text(field)).value_or(number_in(fields, field));
  }

  void print(const std::string& line) const {
    stage.lines.push_back({stage.now_seconds(), process.pod, line});
    std::filesystem::create_directories(std::filesystem::path(process.log).parent_path());
    std::ofstream(process.log, std::ios::app)
        << codec::format_time(stage.now_seconds()) << " stderr F " << line << "\n";
  }

  std::string read_settings(const std::string& path) const {
    std::ifstream file;
    for (const kubelet::Mount& mount : process.config.mounts) {
      if (path.starts_with(mount.container_path))
        file.open(mount.host_path + path.substr(mount.container_path.size()));
    }
    if (!file.is_open()) return fmt::format("open {}: no such file or directory", path);
    int number = 1;
    for (std::string line, name, value; std::getline(file, line); ++number) {
      if (!RE2::FullMatch(line, R"((\w+)=(.*))", &name, &value))
        return fmt::format("{}: line {}: syntax error", path, number);
      process.variables[name] = value;
    }
    return "";
  }

  std::string list_objects(const std::string& kind) const {
    json::value pod = stage.find({&stage.kind("pod"), process.ns, process.pod});
    std::string user = fmt::format("system:serviceaccount:{}:{}", process.ns,
                                   text_in(object_in(pod, "spec"), "serviceAccountName"));
    auto answer =
        stage.as(user, "system:serviceaccounts")
            .call(kit::request_for(wire::Verb::List, {&stage.kind(kind), process.ns, ""}));
    return answer ? "" : answer.error().message;
  }

  // Returns the error of an instruction that can fail.
  std::string attempt() const {
    if (fields.contains("read")) return read_settings(text("read"));
    if (fields.contains("list")) return list_objects(text("list"));
    if (fields.contains("call"))
      return send_request(stage, process, text("call"), text("password"));
    if (fields.contains("check"))
      return RE2::FullMatch(text("check"), text("is")) ? "" : "invalid value";
    throw StepFailed("unknown instruction " + json::serialize(fields));
  }

  bool exit(int code, const char* reason) const {
    machine.exit(process, code, reason);
    return false;
  }

  bool fail(const std::string& error) const {
    process.variables["error"] = error;
    std::string line = fields.contains("error") ? text("error") : error;
    if (!line.empty()) print(rewritten(line, stage.output));
    process.relays_error = flag_in(fields, "relay");
    if (process.relays_error) return true;
    process.status = 503;
    return flag_in(fields, "retry") ? false : exit(1, "Error");
  }

  // Returns whether the program goes on to its next instruction.
  bool run() const {
    if (fields.contains("sleep")) return process.age > number("sleep");
    if (fields.contains("exit")) return exit(0, "Completed");
    if (fields.contains("print")) {
      print(text("print"));
    } else if (fields.contains("listen")) {
      process.port = text("listen");
      process.password = text("password");
    } else if (fields.contains("cpu")) {
      process.cpu_ns += static_cast<uint64_t>(number("cpu")) * 1'000'000;
    } else if (fields.contains("memory")) {
      int64_t bytes = number("memory") << 20, limit = process.config.resources.memory_limit_bytes;
      if (limit > 0 && bytes > limit) return exit(137, "OOMKilled");
      process.memory_bytes = static_cast<uint64_t>(bytes);
    } else if (std::string error = attempt(); !error.empty()) {
      return fail(error);
    }
    return true;
  }
};

}  // namespace

void run_program(Stage& stage, Machine& machine, const json::array& instructions,
                 Process& process) {
  ++process.age;
  process.relays_error = false;
  for (size_t i = 0; i < instructions.size(); ++i) {
    Instruction instruction{stage, machine, process, instructions[i].as_object()};
    int64_t period = number_in(instruction.fields, "every");
    bool due = i >= process.reached || (period > 0 && process.age % period == 0);
    if (due && !instruction.run()) {
      process.reached = i;
      return;
    }
  }
  process.reached = instructions.size();
  process.status = 200;
}

}  // namespace kubus::incidents

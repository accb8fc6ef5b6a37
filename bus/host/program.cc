#include "bus/host/program.h"

#include <array>

namespace kubus::bus {
namespace {

struct LevelName {
  std::string_view name;
  Level level;
};
constexpr std::array<LevelName, 4> kLevels = {{{"debug", Level::kDebug},
                                               {"info", Level::kInfo},
                                               {"warn", Level::kWarn},
                                               {"error", Level::kError}}};

std::optional<Level> level_of(std::string_view name) {
  for (const LevelName& l : kLevels) {
    if (l.name == name) return l.level;
  }
  return std::nullopt;
}

}  // namespace

HostProgram::HostProgram(std::string name, std::string summary)
    : Program(std::move(name), std::move(summary)) {
  options.text("credentials", "FILE", "Credentials for the bus, a JSON file");
  options.text("log-level", "LEVEL", "Least severe messages to log: debug, info, warn or error",
               "info");
  options.text("log-format", "FORMAT", "Log lines as text or json", "text");
  options.flag("serve-metrics", "Answer requests of the gateway for Prometheus metrics");
}

std::optional<int> HostProgram::parse(int argc, const char* const* argv) {
  if (auto end = Program::parse(argc, argv)) return end;
  auto refuse = [this](std::string message) {
    return fail(Error(Code::kBadRequest, std::move(message)), 2);
  };
  if (!level_of(values().text("log-level")))
    return refuse("--log-level must be debug, info, warn or error");
  const std::string& format = values().text("log-format");
  if (format != "text" && format != "json") return refuse("--log-format must be text or json");
  if (!values().has("credentials"))
    return required_ ? std::optional(refuse("--credentials is required")) : std::nullopt;
  auto credentials = read_credentials(values().text("credentials"));
  if (!credentials) return fail(credentials.error(), 2);
  credentials_ = *std::move(credentials);
  return std::nullopt;
}

HostOptions HostProgram::host_options() const {
  constexpr std::string_view kPrefix = "kubus-";
  bool json = values().text("log-format") == "json";
  return {.component = name().substr(name().starts_with(kPrefix) ? kPrefix.size() : 0),
          .credentials = credentials_,
          .log_level = *level_of(values().text("log-level")),
          .log_format = json ? LogFormat::kJson : LogFormat::kText,
          .serves_metrics = values().flag("serve-metrics")};
}

}  // namespace kubus::bus

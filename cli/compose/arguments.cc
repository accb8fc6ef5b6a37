#include "cli/compose/arguments.h"

#include <algorithm>

#include "cli/streams/log_search.h"

namespace kubus::cli::compose {
namespace {

struct Spelling {
  std::string_view subcommand, given, meant;
};
constexpr Spelling kSpellings[] = {{"ps", "-a", "--all"},
                                   {"logs", "-t", "--timestamps"},
                                   {"stop", "-t", "--grace-period"},
                                   {"stop", "--timeout", "--grace-period"},
                                   {"restart", "-t", "--grace-period"},
                                   {"restart", "--timeout", "--grace-period"},
                                   {"run", "-v", "--volume"},
                                   {"run", "--no-TTY", "--no-tty"},
                                   {"exec", "--no-TTY", "--no-tty"}};

bool takes_next_word(const Options& options, const std::string& argument) {
  auto needs_value = [&](auto is_meant) {
    return std::ranges::any_of(options.all(), [&](const Option& o) {
      return is_meant(o) && o.type != Option::Type::kFlag && o.type != Option::Type::kSwitch;
    });
  };
  if (argument.starts_with("--"))
    return needs_value([&](const Option& o) { return o.name == argument.substr(2); });
  // In "-itu", only the last letter can take the next word.
  for (size_t i = 1; i < argument.size(); ++i) {
    if (needs_value([&](const Option& o) { return o.letter == argument[i]; }))
      return i + 1 == argument.size();
  }
  return false;
}

std::string respelled(std::string_view subcommand, const std::string& argument,
                      std::string_view next) {
  const std::string name = argument.substr(0, argument.find('='));
  for (const Spelling& one : kSpellings) {
    if (one.subcommand == subcommand && one.given == name)
      return std::string(one.meant) + argument.substr(name.size());
  }
  if (argument == "--tail=all") return "--tail=-1";
  if (subcommand == "build" && argument == "--pull") return "--pull=always";
  if (subcommand == "logs" && argument == "-f" && (next.empty() || next.starts_with('-')))
    return "--follow";
  if (subcommand == "run" && argument == "-p" && next.find(':') != std::string_view::npos)
    return "--publish";
  return argument;
}

}  // namespace

void add_daily_options(Options* options) {
  options->text("pull", "WHEN",
                "When to pull images, also the base images of builds: always, missing or never");
  options->flag("force-recreate", "Replace the Pods even if nothing has changed");
  options->flag("no-deps", "Leave other services alone");
  options->flag("no-build", "Use the builds that the services have");
  options->flag("require-domain", "Fail unless each domain answers with its certificate");
  options->flag("ignore-pull-failures", "Succeed even if an image can't be pulled");
  options->flag("quiet,q", "Has no effect, because no progress is printed");
  options->number("grace-period", "SECONDS", "Time before the kill; also -t").range(0, UINT16_MAX);
  options->list("env,e", "NAME=VALUE", "Set a variable");
  options->text("user,u", "USER", "Run as this user");
  options->text("workdir,w", "DIR", "Run in this directory");
  options->flag("no-tty,T", "Use no terminal");
  options->flag("tty,t", "Use a terminal if you have one, which is the default");
  options->flag("interactive,i", "Pass on standard input, which is the default");
  options->number("index", "N", "This replica, from 1").range(1, INT32_MAX);
  options->flag("rm", "Delete the Pod afterwards");
  options->text("entrypoint", "COMMAND", "Replace the entrypoint");
  options->text("name", "NAME", "Name of the Pod");
  options->list("volume", "SOURCE:TARGET", "Mount this too; also -v");
  options->list("publish", "PORT:PORT", "Publish this port on the node; also -p");
  options->flag("service-ports,P", "Publish the service's ports");
  options->flag("all", "Has no effect, because stopped services are always listed; also -a");
  options->flag("archive,a", "Keep the owners of files");
  options->flag("follow-link,L", "Copy what a link leads to");
  options->text("since", "TIME", "Only lines after this time or age, as in 2027-01-31 or 42m");
  add_search_options(options);
  options->flag("timestamps", "Print the time of each line; also -t");
  options->flag("no-log-prefix", "Leave out the names of services");
  options->flag("no-color", "Has no effect, because there are no colors");
}

Status check_pull_option(const OptionValues& options) {
  const std::string& when = options.text("pull");
  if (when.empty() || when == "always" || when == "missing" || when == "never") return {};
  return Error(Code::kBadRequest, "--pull takes always, missing or never, not \"" + when + "\"");
}

std::vector<std::string> from_docker_arguments(const Options& options,
                                               std::vector<std::string> arguments) {
  std::string subcommand;
  bool has_service = false;
  for (auto at = arguments.begin(); at != arguments.end() && *at != "--"; ++at) {
    const bool is_option = at->size() > 1 && at->starts_with('-');
    // The words of `run` can be options of the entrypoint.
    if (has_service && (subcommand == "run" || (subcommand == "exec" && !is_option))) {
      arguments.insert(at, "--");
      break;
    }
    if (is_option) {
      const bool is_last = at + 1 == arguments.end();
      *at = respelled(subcommand, *at, is_last ? "" : at[1]);
      if (!is_last && *at == "--tail" && at[1] == "all") at[1] = "-1";
      if (!is_last && takes_next_word(options, *at)) ++at;
    } else if (subcommand.empty()) {
      subcommand = *at;
    } else {
      has_service = true;
    }
  }
  return arguments;
}

}  // namespace kubus::cli::compose

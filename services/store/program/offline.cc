#include "services/store/program/offline.h"

#include <unistd.h>

#include <cinttypes>
#include <cstdio>

#include "schemas/lib/codec/scalars.h"
#include "services/store/check/check.h"
#include "services/store/program/options.h"
#include "services/store/program/replicated.h"
#include "services/store/restore/restore.h"

namespace kubus::store {
namespace {

constexpr int64_t kNanos = 1'000'000'000;

// Updates one line on a terminal, otherwise prints a line each time.
void print_progress(Revision at, Revision last) {
  const char* form = ::isatty(STDERR_FILENO) != 0 ? "\rrevision %" PRIu64 " of %" PRIu64 " "
                                                  : "revision %" PRIu64 " of %" PRIu64 "\n";
  std::fprintf(stderr, form, at.value(), last.value());
}

Status run_restore(const OptionValues& given) {
  RestoreOptions options{.file = given.text("restore"),
                         .directory = given.text("state"),
                         .now_ns = offline_time_ns(),
                         .to_revision = static_cast<uint64_t>(given.number("to-revision")),
                         .to_time_ns = given.number("to-time"),
                         .replace = given.flag("replace"),
                         .secrets_keys = given.text("secrets-keys"),
                         .map_bytes = map_bytes(given),
                         .progress = {},
                         .without_secrets = given.flag("without-secrets")};
  if (!given.flag("quiet")) options.progress = print_progress;
  auto done = restore(options);
  if (!done) return done.error();
  const Loaded& l = done->loaded;
  std::printf("%" PRIu64 " records of cluster %s, up to revision %" PRIu64 " of %s, in %s\n",
              l.records, l.header.cluster.c_str(), l.last.value(),
              codec::format_time(l.time_ns / kNanos).c_str(), options.directory.c_str());
  if (!done->aside.empty()) std::printf("the former state is now %s\n", done->aside.c_str());
  if (l.left_out > 0) {
    std::printf("%s: %" PRIu64 " versions of them are empty now\n",
                l.header.with_secrets
                    ? "no key decrypts some Secrets, Users or machines' credentials"
                    : "the export has no contents of Secrets",
                l.left_out);
  }
  if (!l.lost.empty()) {
    std::string kinds;
    for (const auto& [resource, count] : l.lost)
      kinds += (kinds.empty() ? "" : ", ") + std::to_string(count) + " " + resource;
    std::printf(
        "the values of some objects at that time were no longer kept; these objects are deleted: "
        "%s\n",
        kinds.c_str());
  }
  if (l.header.redacted) std::printf("the export is redacted: masked values stay masked\n");
  return {};
}

Status run_check(const OptionValues& given) {
  auto done = check_state({.directory = given.text("state"),
                           .secrets_keys = given.text("secrets-keys"),
                           .map_bytes = map_bytes(given)});
  if (!done) return done.error();
  std::printf("revisions %" PRIu64 " to %" PRIu64 ": %" PRIu64 " records, %" PRIu64
              " objects, %" PRIu64 " journal segments are consistent%s\n",
              done->horizon.value(), done->last.value(), done->records, done->objects,
              done->segments, done->opened_secrets ? "" : "; Secrets were not decrypted");
  return {};
}

Status run_found(const OptionValues& given) {
  if (given.text("member").empty()) return Error(Code::kBadRequest, "--found needs --member NAME");
  return found_member(given.text("state"), map_bytes(given), given.text("member"));
}

}  // namespace

void declare_offline_options(Options* options) {
  options->text("restore", "FILE", "Create the state from this archive, then exit");
  options->number("to-revision", "N", "Restore up to this revision").range(0, INT64_MAX);
  options->number("to-time", "NANOSECONDS", "Restore up to this time, in Unix nanoseconds");
  options->flag("replace", "Restore although a state exists; it is set aside");
  options->flag("without-secrets", "Restore without the values of Secrets whose key is missing");
  options->flag("check", "Check the consistency of all files, then exit");
  options->flag("found",
                "Make this state the only member of a replicated store, named by --member, then "
                "exit");
  options->flag("quiet", "Show no progress");
}

std::optional<int> run_offline(const Program& program) {
  const OptionValues& given = program.values();
  if (!given.flag("check") && !given.has("restore") && !given.flag("found")) return std::nullopt;
  Status done = given.flag("check")   ? run_check(given)
                : given.flag("found") ? run_found(given)
                                      : run_restore(given);
  return done ? 0 : program.fail(done.error());
}

}  // namespace kubus::store

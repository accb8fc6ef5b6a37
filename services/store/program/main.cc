#include <filesystem>

#include "services/store/engine/lmdb.h"
#include "services/store/journal/segment.h"
#include "services/store/program/monitoring.h"
#include "services/store/program/offline.h"
#include "services/store/program/options.h"
#include "services/store/program/replicated.h"

namespace {

// For the journal, its files, the tables, two lists and costly rules: none of them may wait for
// another.
constexpr int kWorkers = 5 + kubus::store::SideWork::kThreads;

}  // namespace

int main(int argc, char** argv) {
  using namespace kubus;
  bus::HostProgram program("kubus-store", "Stores the cluster's objects and their history");
  program.credentials_are_optional();
  store::declare_options(&program.options);
  store::declare_offline_options(&program.options);
  if (auto end = program.parse(argc, argv)) return *end;
  if (auto end = store::run_offline(program)) return *end;
  if (!program.values().has("credentials"))
    return program.fail(Error(Code::kBadRequest, "--credentials is required"), 2);
  auto options = store::read_options(program);
  if (!options) return program.fail(options.error(), 2);
  bus::HostOptions host_options = program.host_options();
  std::error_code code;
  std::filesystem::create_directories(options->state_directory, code);
  if (code) {
    return program.fail(
        Error(Code::kUnavailable, options->state_directory + ": " + code.message()));
  }
  if (std::string member = program.values().text("member"); !member.empty()) {
    Status done = store::run_member(host_options, *options, member);
    return done ? 0 : program.fail(done.error());
  }
  if (store::is_replicated(options->state_directory)) {
    return program.fail(
        Error(Code::kConflict,
              options->state_directory + " belongs to a replicated store; it needs --member"));
  }
  host_options.workers = kWorkers;
  bus::Host host(host_options);
  // The journal comes first, because its lock excludes other stores.
  auto journal = store::open_segments({.directory = options->state_directory + "/journal"},
                                      host.ports().workers);
  if (!journal) return program.fail(journal.error());
  auto engine = store::open_lmdb({.directory = options->state_directory + "/tables",
                                  .map_size = options->map_bytes,
                                  .reserve = true});
  if (!engine) return program.fail(engine.error());
  auto opened =
      store::Store::open(host.ports(), options->store, *std::move(engine), *std::move(journal));
  if (!opened) return program.fail(opened.error());
  host.on_scrape([&] { store::update_metrics(**opened, host.ports().kinds); });
  host.on_terminate([&] { (*opened)->close([&](Status s) { host.stop(s ? 0 : 1); }); });
  return host.run();
}

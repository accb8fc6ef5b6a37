#include <cstdio>

#include "services/store/replay/options.h"
#include "services/store/replay/restored.h"
#include "services/store/replay/sweep.h"

int main(int argc, char** argv) {
  using namespace kubus;
  bus::HostProgram program("kubus-replay", "Replays an archive on a bus, as a cluster of its own");
  program.credentials_are_optional();
  store::declare_replay_options(&program.options);
  if (auto end = program.parse(argc, argv)) return *end;
  auto options = store::read_replay_options(program);
  if (!options) return program.fail(options.error(), 2);
  if (!options->sweep.empty()) return store::sweep(options->sweep);
  bus::Host host(program.host_options());
  auto state = store::restored(host.ports(), options->file, options->work);
  if (!state) return program.fail(state.error());
  auto play = store::replayer_options(*options, **state);
  if (!play) return program.fail(play.error());
  std::unique_ptr<bus::Timer> ending;
  auto on_end = [&](const Status& s) {
    if (!s) host.ports().log.error(s.error().message);
    if (!s && options->waits) return host.stop(1);
    if (!options->end_at_end) return;
    ending = host.ports().clock.after(std::chrono::seconds(2),
                                      [&, ok = s.ok()] { host.stop(ok ? 0 : 1); });
  };
  auto replayer = store::Replayer::open(host.ports(), *std::move(play), *std::move(state), on_end);
  if (!replayer) return program.fail(replayer.error());
  auto told = host.ports().bus.watch_state([told = false](bus::BusState s) mutable {
    if (told || s != bus::BusState::kConnected) return;
    told = true;
    std::printf("ready\n");
    std::fflush(stdout);
  });
  return host.run();
}

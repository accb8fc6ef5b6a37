#include <cstdio>

#include "services/common/net/bytestream/server.h"
#include "services/store/replay/options.h"
#include "services/store/replay/recorded_streams.h"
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
  auto file = archive::FileReader::open(options->file);
  if (!file) return program.fail(file.error());
  play->file = (*file)->header();
  std::unique_ptr<stream::StreamServer> server;
  std::optional<store::RecordedStreams> recorded;
  const store::Replayer* running = nullptr;
  if (play->file.with_attachments) {
    auto attachments = archive::read_attachments(**file);
    if (!attachments) return program.fail(attachments.error());
    auto opened = stream::StreamServer::open(host.loop(), host.ports(), {});
    if (!opened) return program.fail(opened.error());
    server = *std::move(opened);
    play->recorded =
        &recorded.emplace(*server, *std::move(attachments), [&] { return running->now_ns(); });
  }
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
  running = replayer->get();
  auto told = host.ports().bus.watch_state([told = false](bus::BusState s) mutable {
    if (told || s != bus::BusState::kConnected) return;
    told = true;
    std::printf("ready\n");
    std::fflush(stdout);
  });
  return host.run();
}

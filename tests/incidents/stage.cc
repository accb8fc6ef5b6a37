#include "tests/incidents/stage.h"

#include <stdlib.h>

#include <filesystem>

#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/pki/pki.h"
#include "services/common/host/secrets/keyring.h"
#include "services/controllers/controllers.h"
#include "services/history/inquiry/exported_output.h"
#include "services/scheduler/scheduler.h"
#include "services/store/journal/memory.h"
#include "services/store/replay/replayer.h"
#include "services/store/replay/restored.h"
#include "services/store/replay/testing/archived.h"
#include "services/store/store.h"
#include "tests/incidents/programs.h"

namespace kubus::incidents {
namespace {

kit::ClientOptions client_of(const char* actor) {
  return {ClusterName(kClusterName), Actor(actor)};
}

// Kubelets sync their files, which is slow on a disk.
std::string make_directory() {
  std::string path = std::filesystem::is_directory("/dev/shm") ? "/dev/shm" : "/tmp";
  path += "/kubus-incident-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) throw StepFailed("cannot create " + path);
  return path;
}

std::shared_ptr<void> open_store(bus::Ports ports) {
  secrets::KeyRing keys;
  keys.add_newest(secrets::make_key(ports.random, ""));
  store::StoreOptions options;
  options.cluster = ClusterName(kClusterName);
  options.state.cluster_id = kClusterName;
  options.accesses.records = true;
  options.token_key = must(pki::make_signing_key()).key_pem;
  options.cluster_ca = must(pki::make_authority("ca", ports.clock.wall_seconds())).certificate_pem;
  options.state.read_keys = [keys] { return Result<secrets::KeyRing>(keys); };
  return must(store::Store::open(
      ports, options, store::open_memory(std::make_shared<store::MemoryTables>()),
      store::open_memory_journal(std::make_shared<store::MemoryLog>(), ports.workers)));
}

}  // namespace

Result<kit::Answer> Session::call(wire::RequestT request) {
  if (!user_.empty()) {
    request.on_behalf_of = std::make_unique<wire::IdentityT>();
    request.on_behalf_of->user = user_;
    request.on_behalf_of->groups = {group_, "system:authenticated"};
  }
  std::optional<Result<kit::Answer>> answer;
  client_.call(std::move(request), [&](Result<kit::Answer> a) { answer.emplace(std::move(a)); });
  world_.run_until([&] { return answer.has_value(); });  // the client has a timeout
  if (!*answer) return answer->error();
  for (size_t i = 0; i < (*answer)->reply().outcomes()->size(); ++i) {
    if (Status s = kit::status_of((*answer)->outcome(i)); !s) return s.error();
  }
  return *std::move(answer);
}

Stage::Stage(uint64_t seed, const json::object& images)
    : images_(images),
      directory_(make_directory()),
      world_(seed),
      ports_(world_.add_host("people").ports()),
      gateway_(ports_, client_of("gateway")),
      admin_(ports_, client_of("admin")),
      kinds_(ports_, admin_),
      store_(open_store(world_.add_host("store").ports())) {
  world_.keep_trace(false);
  world_.faults().latency_most = std::chrono::microseconds(200);
  scheduler_ = std::make_shared<scheduler::Scheduler>(
      world_.add_host("scheduler").ports(),
      scheduler::SchedulerOptions{.client = client_of("scheduler"), .identity = "scheduler"});
  controllers_ = std::make_shared<controllers::Controllers>(
      world_.add_host("controllers").ports(),
      controllers::Options{.client = client_of("controllers"), .identity = "controllers"});
  for (int number : {1, 2, 3})
    machines_.push_back(std::make_unique<Machine>(world_, number, directory_, facts, images));
}

Stage::~Stage() {
  machines_.clear();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

void Stage::tick() {
  for (const auto& machine : machines_) {
    machine->follow_facts();
    for (const auto& process : machine->processes())
      run_program(*this, *machine, array_in(images_, process->config.image_name), *process);
  }
  world_.run_for(std::chrono::seconds(1));
}

Session Stage::as(const std::string& user, const std::string& group) {
  return {world_, ports_.clock, gateway_, user, group};
}

void Stage::with_export(bool with_output, const std::function<void(inquiry::Source&)>& read) {
  Session admin(world_, ports_.clock, admin_);
  std::map<uint64_t, Buffer> outputs;
  inquiry::SecretMasks masks(admin, /*required=*/true);
  if (with_output) outputs = must(inquiry::exported_outputs(admin, "", {}, &masks));
  auto archived = must(store::testing::fetch_archived(
      ports_, admin_, [this](const auto& done) { return world_.run_until(done); }, false, 0,
      outputs));
  bus::Ports ports = world_.add_host("replay").ports();
  auto state =
      store::open_restored(ports, store::open_memory(must(store::testing::load(archived))));
  store::ReplayerOptions options{.name = "export",
                                 .home = ClusterName(kClusterName),
                                 .play = {archived.last, archived.last},
                                 .standing = true};
  auto replayer = must(store::Replayer::open(ports, options, must(std::move(state)), {}));
  kit::Client client(ports_, {bus::Subjects::replay(options.name), Actor("admin")});
  Session session(world_, ports_.clock, client);
  read(session);
}

const schema::KindInfo& Stage::kind(const std::string& word) {
  const schema::KindInfo* found = ports_.kinds.by_user_word(word);
  if (found == nullptr) throw StepFailed("there is no kind " + word);
  return *found;
}

kit::Informer& Stage::informer(const schema::KindInfo& kind) {
  auto [entry, fresh] =
      informers_.try_emplace(kind.number, ports_, admin_, kit::InformerOptions{.kind = &kind});
  kit::Informer& out = entry->second;
  if (fresh) {
    out.start();
    world_.run_until([&] { return out.synced(); });
  }
  return out;
}

json::value Stage::find(const ObjectKey& key) {
  Object object = informer(*key.kind).find(key.ns, key.name);
  return object ? codec::to_value(object.kind(), object.bytes()) : json::value();
}

std::vector<Object> Stage::all(const schema::KindInfo& kind) {
  std::vector<Object> out;
  for (const auto& entry : informer(kind).all()) out.push_back(entry.second);
  return out;
}

}  // namespace kubus::incidents

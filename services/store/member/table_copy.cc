#include "services/store/member/table_copy.h"

#include "bus/member_subjects.h"
#include "schemas/lib/base/strings.h"
#include "services/store/state/overlay.h"

namespace kubus::store {
namespace {

constexpr size_t kPageBytes = 512 << 10;
constexpr bus::Duration kRepeatRequest = std::chrono::milliseconds(500);
constexpr int kMaxRepeats = 8;
constexpr bus::Duration kCopyIdle = std::chrono::seconds(15);

bus::Pattern inbox_of(const bus::Subjects& subjects, const std::string& name, const char* topic) {
  return bus::Pattern::given(bus::member_inbox(subjects, name, topic).str());
}

}  // namespace

// ---- sending ----

struct TablesSender::Copy {
  uint64_t id = 0, next_page = 0;
  bool reading = false;  // a worker has the fields below
  std::shared_ptr<const Snapshot> tables;
  size_t space = 0;
  std::string key;  // of the next row
  Buffer rows;      // of the last page

  void read_page() {
    Arena arena;
    size_t bytes = 0;
    for (; space < kKeyspaces; ++space, key.clear()) {
      auto at = tables->cursor(static_cast<Keyspace>(space));
      for (at->lower_bound(as_bytes(key)); at->valid(); at->next()) {
        size_t size = sizeof(PutHeader) + at->key().size() + at->value().size();
        if (bytes > 0 && bytes + size > kPageBytes) break;
        bytes += size;
        uint8_t* value = nullptr;
        Overlay::encode(&arena, static_cast<Keyspace>(space), false, as_text(at->key()),
                        at->value().size(), &value);
        std::ranges::copy(at->value(), value);
      }
      if (!at->valid()) continue;
      key = as_text(at->key());
      break;
    }
    rows.clear();
    for (ByteView part : arena.parts()) rows.insert(rows.end(), part.begin(), part.end());
    if (space == kKeyspaces) tables.reset();
  }
};

TablesSender::TablesSender(bus::Ports ports, const bus::Subjects& subjects, const std::string& name,
                           uint64_t id, const Engine& engine, std::function<void()> requested)
    : ports_(ports),
      subjects_(subjects),
      id_(id),
      engine_(engine),
      requested_(std::move(requested)) {
  requests_ = ports.bus.subscribe(inbox_of(subjects, name, "tables-request"),
                                  [this](bus::Message m) { on_request(std::move(m.payload)); });
}

void TablesSender::on_request(Payload payload) {
  const auto* request = verified_root<wire::TablesRequest>(&payload);
  if (request == nullptr || request->to() != id_) return;
  std::string name = string_of(request->from_name());
  auto& [copy, timer] = copies_[name];
  timer = ports_.clock.after(kCopyIdle, [this, name] { copies_.erase(std::string(name)); });
  if (!copy || copy->id != request->copy()) {
    auto tables = engine_.snapshot();
    if (request->page() != 0 || !tables) return;
    copy = std::make_shared<Copy>(Copy{.id = request->copy(), .tables = *std::move(tables)});
  }
  requested_();
  if (copy->reading) return;
  if (request->page() + 1 == copy->next_page) return send(name, *copy);
  if (request->page() != copy->next_page) return;
  copy->reading = true;
  ports_.workers.run(
      "copy", [held = copy] { held->read_page(); }, lifetime_.bind([this, name, held = copy] {
        held->reading = false;
        ++held->next_page;
        send(name, *held);
      }));
}

void TablesSender::send(const std::string& to, const Copy& copy) {
  flatbuffers::FlatBufferBuilder b(copy.rows.size() + 128);
  b.Finish(wire::CreateTablesPage(b, copy.id, copy.next_page - 1, aligned_bytes(b, copy.rows)));
  ports_.bus.publish(bus::member_inbox(subjects_, to, "tables"),
                     {b.GetBufferPointer(), b.GetSize()});
}

// ---- receiving ----

struct TablesReceiver::Copy {
  CopySource source;
  std::unique_ptr<Engine> tables;
  uint64_t id = 0, page = 0;
  int requests = 0;  // of that page; 0: it has arrived
  Status status;

  void write(ByteView rows) {
    std::vector<OverlayPut> decoded;
    if (!Overlay::decode(rows, &decoded)) {
      status = Error(Code::kInvalid, "a page of the leader's tables is malformed");
      return;
    }
    std::vector<Put> puts;
    puts.reserve(decoded.size());
    for (const OverlayPut& put : decoded) puts.push_back({put.space, false, put.key, put.value});
    status = tables->write(puts);
  }
};

TablesReceiver::TablesReceiver(bus::Ports ports, const bus::Subjects& subjects, std::string name,
                               Open open, Done done)
    : ports_(ports),
      subjects_(subjects),
      name_(std::move(name)),
      open_(std::move(open)),
      done_(std::move(done)) {
  pages_ = ports.bus.subscribe(inbox_of(subjects, name_, "tables"),
                               [this](bus::Message m) { on_page(std::move(m.payload)); });
}

void TablesReceiver::begin(CopySource source) {
  if (copy_) return;
  auto tables = open_();
  if (!tables) return done_(tables.error());
  ports_.log.info("copying the tables of " + source.name);
  copy_ = std::make_shared<Copy>(Copy{std::move(source), *std::move(tables), ports_.random.next()});
  request();
}

void TablesReceiver::request() {
  if (++copy_->requests > kMaxRepeats) {
    copy_.reset();
    if (auto emptied = open_(); !emptied) done_(emptied.error());  // no purge would reach its rows
    return;
  }
  flatbuffers::FlatBufferBuilder b;
  b.Finish(
      wire::CreateTablesRequestDirect(b, name_.c_str(), copy_->source.id, copy_->id, copy_->page));
  ports_.bus.publish(bus::member_inbox(subjects_, copy_->source.name, "tables-request"),
                     {b.GetBufferPointer(), b.GetSize()});
  timer_ = ports_.clock.after(kRepeatRequest, [this] { request(); });
}

void TablesReceiver::on_page(Payload payload) {
  const auto* page = verified_root<wire::TablesPage>(&payload);
  if (page == nullptr || !copy_ || copy_->requests == 0 || page->copy() != copy_->id ||
      page->page() != copy_->page)
    return;
  timer_.reset();
  copy_->requests = 0;
  Payload rows = part_of(payload, page->rows());
  if (rows.empty()) return done_(copy_->source.base);
  ports_.workers.run(
      "copy", [copy = copy_, rows] { copy->write(rows.view()); }, lifetime_.bind([this] {
        if (!copy_->status) return done_(copy_->status.error());
        ++copy_->page;
        request();
      }));
}

}  // namespace kubus::store

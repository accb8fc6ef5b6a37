#include "services/common/kinds/calls/figures.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/calls_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/requests/records.h"

namespace kubus::calls {
namespace {

uint32_t narrow(uint64_t count) {
  return static_cast<uint32_t>(std::min<uint64_t>(count, UINT32_MAX));
}

std::string name_of(const flatbuffers::String* text) {
  constexpr size_t kMaxNameBytes = 512;
  return std::string(text_of(text).substr(0, kMaxNameBytes));
}

Tally tally_of(const wire::CallRow& row) {
  Tally out{.accepted = row.accepted(),
            .refused = row.refused(),
            .unanswered = row.unanswered(),
            .failed_handshakes = row.failed_handshakes(),
            .answers = row.answers(),
            .errors = row.errors(),
            .denied = row.denied(),
            .rejected = row.rejected(),
            .abandoned = row.abandoned(),
            .dropped = row.dropped(),
            .overdue = row.overdue(),
            .retransmissions = row.retransmissions(),
            .latency_sum_us = row.latency_sum_us()};
  out.answers = std::max(out.answers, out.errors + out.denied + out.rejected);
  if (const auto* counts = row.latencies())
    std::copy_n(counts->begin(), std::min<size_t>(counts->size(), requests::kBuckets),
                out.latencies.begin());
  if (row.protocol() <= wire::CallProtocol::MAX)
    out.protocol = static_cast<Protocol>(row.protocol());
  return out;
}

}  // namespace

Tally& Tally::operator+=(const Tally& other) {
  for (const Counter& counter : kCounters) this->*counter.member += other.*counter.member;
  std::ranges::transform(latencies, other.latencies, latencies.begin(), std::plus());
  latency_sum_us += other.latency_sum_us;
  if (other.protocol != Protocol::kUnknown) protocol = other.protocol;
  return *this;
}

std::string Peer::text() const {
  if (type == PeerType::kService) return name;
  if (type == PeerType::kDns) return "DNS";
  if (type == PeerType::kOthers) return "other destinations";
  if (name.find(':') != std::string::npos) return fmt::format("[{}]:{}", name, port);
  return fmt::format("{}:{}", name, port);
}

std::string encode(const Figures& figures) {
  flatbuffers::FlatBufferBuilder b;
  auto text = [&](const std::string& value) { return b.CreateSharedString(value); };
  std::vector<flatbuffers::Offset<wire::CallRow>> rows;
  for (const auto& [place, t] : figures.rows) {
    std::vector<uint32_t> latencies;
    std::ranges::transform(t.latencies, std::back_inserter(latencies), narrow);
    while (!latencies.empty() && latencies.back() == 0) latencies.pop_back();
    rows.push_back(wire::CreateCallRow(
        b, text(place.pod), text(place.workload), static_cast<wire::CallPeer>(place.peer.type),
        text(place.peer.name), place.peer.port, static_cast<wire::CallProtocol>(t.protocol),
        narrow(t.accepted), narrow(t.refused), narrow(t.unanswered), narrow(t.failed_handshakes),
        narrow(t.answers), narrow(t.errors), narrow(t.denied), narrow(t.rejected),
        narrow(t.abandoned), narrow(t.dropped), narrow(t.overdue), narrow(t.retransmissions),
        b.CreateVector(latencies), t.latency_sum_us));
  }
  b.Finish(wire::CreateCallFigures(b, text(figures.ns), text(figures.node), figures.start,
                                   static_cast<uint32_t>(figures.seconds), b.CreateVector(rows)));
  return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
}

std::optional<Figures> decode(std::string_view bytes) {
  const std::vector<uint8_t> aligned(bytes.begin(), bytes.end());
  flatbuffers::Verifier verifier(aligned.data(), aligned.size());
  if (bytes.empty() || !verifier.VerifyBuffer<wire::CallFigures>(nullptr)) return std::nullopt;
  const auto* all = flatbuffers::GetRoot<wire::CallFigures>(aligned.data());
  if (all->start() < 0 || all->start() > UINT32_MAX) return std::nullopt;
  Figures out{name_of(all->namespace_()), name_of(all->node()), all->start(), all->seconds(), {}};
  for (const wire::CallRow* row : Elements(all->rows())) {
    const auto type = static_cast<PeerType>(std::min(row->peer_type(), wire::CallPeer::Others));
    const Peer peer{type, name_of(row->peer()), row->port()};
    out.rows[{name_of(row->workload()), name_of(row->pod()), peer}] = tally_of(*row);
  }
  return out;
}

std::string record_of(const Figures& figures) {
  return requests::with_size(encode(figures));
}

void each_record(std::string_view records, const std::function<void(Figures)>& take) {
  while (auto figures = decode(requests::take_record(&records))) take(*std::move(figures));
}

}  // namespace kubus::calls

// Encodes events as CloudEvents 1.0 in JSON, for the bridge and `kubus events -o cloudevents`.
// Pure; equal events give equal bytes, and receivers can detect duplicates by source and id.
//
//   {"specversion":"1.0","id":"42","source":"/kubus/default","type":"io.kubus.pods.modified",
//    "subject":"pods/default/web","time":"…","datacontenttype":"application/json",
//    "sequence":"00000000000000000042","partitionkey":"pods/default/web",
//    "data":{"revision":42,"actor":"scheduler","changed":["spec.nodeName"],"object":{…}, …}}
//
// `sequence` sorts as text. Systems that partition by `partitionkey` keep the events of an object
// in order. Empty fields of `data` are omitted.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "bus/kit/feed.h"

namespace kubus::cloudevents {

inline constexpr std::string_view kMediaType = "application/cloudevents+json";
inline constexpr std::string_view kBatchMediaType = "application/cloudevents-batch+json";

// Returns "/kubus/<cluster>", the default source.
std::string source_of(std::string_view cluster);

// Returns "io.kubus.pods.modified" or "io.kubus.deployments.apps.added".
std::string type_of(const wire::Event& event);

// Returns the event as one line of JSON. For confidential kinds, the object has metadata only,
// without kubectl's last-applied annotation, which contains the entire object.
// kEnvelope replaces the object with "objectOmitted", for targets that don't accept messages of
// that size.
enum class Content : uint8_t { kWhole, kEnvelope };
std::string encode(const kit::EventView& event, std::string_view source,
                   Content content = Content::kWhole);

// Reports that events were compacted before a follower received them.
struct Loss {
  Revision after, until;  // events after the first and up to the second revision are missing
  int64_t time_ns = 0;
  std::string follower;
  std::string reason;
};
// Returns an event of type "io.kubus.bridge.lost".
std::string encode(const Loss& loss, std::string_view source);

// Returns a batch of encoded events: a JSON array.
std::string batch(const std::vector<std::string>& events);

}  // namespace kubus::cloudevents

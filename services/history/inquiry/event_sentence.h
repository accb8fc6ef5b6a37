// One sentence for each event, for the messages of Subscriptions and for the HTTPS API. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "services/history/inquiry/fields.h"
#include "services/history/inquiry/sentence.h"

namespace kubus::inquiry {

// Sorts the important changes first, beginning with those of `preferred` paths, and drops kubectl's
// copy of the object.
void rank_changes(std::vector<FieldChange>* changes,
                  const std::vector<std::string>& preferred = {});
// Returns the ranked changes of a modification. Without `before` they have no old values.
std::vector<FieldChange> ranked_changes(const kit::EventView& event, const Object& before,
                                        const std::vector<std::string>& preferred = {});

struct SentenceStyle {
  bool has_old_values = false;
  bool with_namespace = false;  // "deployment/web in shop"
  // Paths that the reader asked for. A change of such a field is named, not summed up as a state.
  std::span<const std::string> preferred = {};
};

// Whether the kind is Kubernetes' Event, which reports on another object.
bool is_event_kind(const schema::KindInfo* kind);

// Returns "ann scaled deployment/web from 1 to 2 replicas", "pod/web-1 is ready", "Problem:
// deployment/web (Crashing): Pods crash". `changes` are ranked.
Sentence event_sentence(const kit::EventView& event, const std::vector<FieldChange>& changes,
                        SentenceStyle style);

// Returns "45 s", "12 min" or "3 h".
std::string duration_words(int64_t seconds);

}  // namespace kubus::inquiry

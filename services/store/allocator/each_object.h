// Walks over the objects of a kind.
#pragma once

#include <functional>

#include "services/store/state/view.h"

namespace kubus::store {

// Ends early if a page can't be read.
inline void each_object(const View& view, const schema::KindInfo& kind,
                        const std::function<void(const Object&)>& visit) {
  ListQuery query{.kind = &kind};
  do {
    ListPage page;
    if (!view.list(query, &page)) return;
    for (const Stored& stored : page.items) visit(stored.object(kind));
    query.token = page.token;
  } while (!query.token.empty());
}

}  // namespace kubus::store

/* A model of eras for Spin. `make model` checks it; sites.md explains it and names its bounds.
 *
 * Raft is taken as proven within an era, so one step commits an entry on a majority. A member that takes no step
 * is stopped or cut off. A person may give an order to any member at any time: the command's refusals are left out.
 *
 * Options of the preprocessor:
 *   FOUNDERS   the first members, as a set of bits
 *   COMMITS    the number of writes, changes of members and planned promotions
 *   ORDERS     the number of orders, and ERAS that of campaigns for an era
 *   CAREFUL    orders go only to a member that has all entries
 *   SELF_PROMOTION and NO_LINEAGE together give the rules of 0.4.0
 *   ONLY_DATA  accepts an era without an order, to find the data that it loses
 *   FIND_SUCCESS  claims that no forced promotion succeeds, so the search must refute that */

#define MEMBERS 4  /* member 0 is the site a, and the others are machines of the site b */
#define ENTRIES (1 + COMMITS + ERAS)

#define bit_of(i)        (1 << (i))
#define has(set, i)      (((set) >> (i)) & 1)
#define size(set)        (has(set, 0) + has(set, 1) + has(set, 2) + has(set, 3))
#define site_of(m)       ((m) > 0)
#define in_site(e, s)    (members[e] & ((s) -> 254 : 1))
#define majority(some, all) (2 * size((some) & (all)) > size(all))
#define backed(some, all)   (2 * size((some) & (all)) >= size(all))
#define newer(e, f)      (era[e] > era[f] || (era[e] == era[f] && size_of[e] > size_of[f]))
#define outdated(m)      (term[m] > era[last[m]])

/* All entries form a tree. Entry 0 is the first configuration. */
byte count = 1;
byte log_to[ENTRIES], size_of[ENTRIES];   /* the entries up to this one, and their number */
byte era[ENTRIES], members[ENTRIES], primary[ENTRIES];
byte base[ENTRIES], supporters[ENTRIES];  /* of an entry that begins an era */
byte stored_by[ENTRIES];                  /* the members that have stored it during its own era */
byte beginnings;                          /* the entries that begin an era */
byte continued;                           /* the entries that have a successor in their own era */

/* The members. `term` is only the era of the term. */
byte last[MEMBERS], term[MEMBERS], votes[MEMBERS];
byte started = FOUNDERS, used = FOUNDERS, voted;
byte commits, campaigns, orders;
byte unordered;  /* the members whose latest campaign had no order */
byte forgetful;  /* the member that has returned with an old folder. It may have broken any promise */

hidden byte i, unknown, dropped, listed, trusted;
hidden byte entry_of_both_sites_stays, same_era_has_same_log, dropped_entry_is_listed;
hidden byte era_has_an_order, no_promotion_succeeds;

inline store(m, e) {
    last[m] = e;
    started = started | bit_of(m);
    for (i : 1 .. ENTRIES - 1) {
        stored_by[i] = stored_by[i] | (has(log_to[e], i) && era[i] == era[e] -> bit_of(m) & ~forgetful : 0)
    }
}

inline append(m, new_members, new_primary) {
    log_to[count] = log_to[last[m]] | bit_of(count);
    size_of[count] = size_of[last[m]] + 1;
    era[count] = term[m];
    members[count] = new_members;
    primary[count] = new_primary;
    store(m, count);
    count++
}

/* `is_trusted` in consensus/sites/lineage.py: may n handle a message of m? */
inline judge(m, n) {
    trusted = term[m] >= term[n];
    unknown = log_to[last[m]] & ~log_to[last[n]];
#ifndef NO_LINEAGE
    if
    :: has(started, n) && !(outdated(m) && term[m] == term[n]) ->
        for (i : 1 .. ENTRIES - 1) {
            if
            :: has(unknown, i) && supporters[i] ->
                trusted = trusted && (term[m] > term[n] || outdated(n)) &&
                    (!newer(last[n], base[i]) || backed(supporters[i], in_site(last[n], primary[i])))
            :: else
            fi
        }
        trusted = trusted && (!outdated(m) || !newer(last[n], last[m]) ||
            (has(members[last[n]], m) && backed(members[last[m]], in_site(last[n], term[m] % 2))))
    :: else
    fi
#endif
}

inline hear(m, n) {
    judge(m, n);
    if
    :: trusted && term[m] > term[n] -> term[n] = term[m]; votes[n] = 0; voted = voted & ~bit_of(n)
    :: else
    fi
}

/* n takes the log of m. This holds the promises. */
inline follow(m, n) {
    dropped = log_to[last[n]] & ~log_to[last[m]];
    listed = log_to[last[n]];  /* `find_divergence` in consensus/raft/eras.py */
    for (i : 1 .. ENTRIES - 1) {
        if
        :: has(unknown, i) && supporters[i] && era[base[i]] == era[last[n]] && !(dropped & beginnings) ->
            listed = listed >> (base[i] + 1) << (base[i] + 1)
        :: else
        fi
    }
    for (i : 1 .. ENTRIES - 1) {
        if
        :: has(dropped, i) ->
            same_era_has_same_log = era[last[m]] != era[last[n]];
            dropped_entry_is_listed = has(listed, i);
            entry_of_both_sites_stays =
                !(majority(stored_by[i], in_site(last[n], 0)) && majority(stored_by[i], in_site(last[n], 1)));
            assert(entry_of_both_sites_stays);
            assert(same_era_has_same_log);
            assert(dropped_entry_is_listed)
        :: else
        fi
    }
#ifdef FIND_SUCCESS
    /* The site b has begun an era and committed in it, and the former primary follows. */
    no_promotion_succeeds = !(n == 0 && era[last[m]] > era[last[n]] && era[last[m]] % 2 && !supporters[last[m]]);
    assert(no_promotion_succeeds);
#endif
    store(n, last[m]);
    votes[n] = 0
}

/* m leads, and n completes its majority. */
#define may_commit(m, n) (commits < COMMITS && !outdated(m) && !outdated(n) && last[m] == last[n] \
    && has(started, n) && !has(continued, last[m]) && has(in_site(last[m], primary[last[m]]), m) \
    && majority(bit_of(m) | bit_of(n), in_site(last[m], primary[last[m]])))

inline commit(m, n, new_members, new_primary) {
    commits++;
    continued = continued | bit_of(last[m]);
    append(m, new_members, new_primary);
    store(n, last[m]);
    used = used | members[last[m]]
}

inline campaign(m) {
    campaigns++;
    unordered = (campaigns > orders -> unordered | bit_of(m) : unordered & ~bit_of(m));
    term[m] = term[m] + (term[m] % 2 == site_of(m) -> 2 : 1);
    votes[m] = bit_of(m);
    voted = voted | bit_of(m)
}

#define own_members members[last[m]]
#define own_primary primary[last[m]]
#define may_campaign (m == n && campaigns < ERAS && has(own_members, m))
#ifdef CAREFUL
#define may_order (orders < ORDERS && commits == COMMITS && last[m] == count - 1)
#else
#define may_order (orders < ORDERS)
#endif
#define may_remove(x) (may_commit(m, n) && has(own_members, x) && size(own_members) > 2)

/* The steps of m, alone or with n. */
proctype pair(byte m, n) {
end:
    do
    /* a write */
    :: d_step { may_commit(m, n) -> commit(m, n, own_members, own_primary) }
    /* a planned promotion */
    :: d_step { may_commit(m, n) -> commit(m, n, own_members, 1 - own_primary) }
    /* a join */
    :: d_step { may_commit(m, n) && size(used) < MEMBERS -> commit(m, n, own_members | used + 1, own_primary) }
    /* a removal */
    :: d_step { may_remove(1) -> commit(m, n, own_members & ~bit_of(1), own_primary) }
    :: d_step { may_remove(2) -> commit(m, n, own_members & ~bit_of(2), own_primary) }
    /* an order */
    :: d_step { may_campaign && may_order -> orders++; campaign(m) }
#ifdef SELF_PROMOTION
    :: d_step { may_campaign && outdated(m) && !votes[m] && term[m] % 2 == site_of(m) -> campaign(m) }
#endif
    /* any message */
    :: d_step { term[m] > term[n] && has(started, n) -> hear(m, n) }
    /* a vote */
    :: d_step { votes[m] && has(started & in_site(last[m], site_of(m)), n) ->
        hear(m, n);
        if
        :: trusted && !has(voted, n) && !newer(last[n], last[m]) ->
            votes[m] = votes[m] | bit_of(n); voted = voted | bit_of(n)
        :: else
        fi }
    /* an era begins */
    :: d_step { m == n && majority(votes[m], in_site(last[m], site_of(m))) ->
#ifndef ONLY_DATA
        era_has_an_order = !has(unordered, m);
        assert(era_has_an_order);
#endif
        base[count] = last[m]; supporters[count] = votes[m]; beginnings = beginnings | bit_of(count);
        append(m, own_members, site_of(m));
        votes[m] = 0 }
    /* entries or a snapshot */
    :: d_step { !outdated(m) && has(own_members, n) && newer(last[m], last[n]) ->
        hear(m, n);
        if
        :: trusted -> follow(m, n)
        :: else
        fi }
    /* a crash */
    :: d_step { m == n && votes[m] -> votes[m] = 0 }
    /* the return of its first folder */
    :: d_step { m == n && !forgetful && m <= 1 ->
        forgetful = bit_of(m);
        for (i : 1 .. ENTRIES - 1) { stored_by[i] = stored_by[i] & ~bit_of(m) }
        last[m] = 0; term[m] = 0; votes[m] = 0; voted = voted & ~bit_of(m) }
    od
}

init {
    byte m, n;
    atomic {
        log_to[0] = 1; members[0] = FOUNDERS;
        for (m : 0 .. MEMBERS - 1) { for (n : 0 .. MEMBERS - 1) { run pair(m, n) } }
    }
}

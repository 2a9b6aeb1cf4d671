/** Histories that no store with etcd's promises can have given, one kind of fault each. */

/** What was read, written, compared and counted gives it away. */
export const BAD: Readonly<Record<string, string>> = {
  'a stale read: what was overwritten before the read began': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 get x: a@2 #2`,
  'a stale read that claims the newest revision': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 get x: a@2 #3`,
  'a lost write: the key is not there after its acknowledged creation': `
    0-1 put x=a #2
    2-3 get x: none #2`,
  'a lost update, by values': `
    0-1 put x=a #2
    5-6 if x.value=a then put x=b: yes #3
    5-7 if x.value=a then put x=c: yes #4`,
  'a read of a value that nobody wrote': `
    0-1 put x=a #2
    2-3 get x: z@3v2c2 #3`,
  'a read of a value that was written to another key': `
    0-1 put x=a #2
    0-1 put y=b #3
    2-3 get x: b@3v2c2 #3`,
  'a read of what a failed comparison would have written': `
    0-1 put x=a #2
    2-3 if x.value=z then put x=b: no #2
    4-5 get x: b@3v2c2 #3`,
  'a comparison that does not hold, taken for true': `
    0-1 put x=a #2
    2-3 if x.value=z then put x=b: yes #3`,
  'a comparison that holds, taken for false': `
    0-1 put x=a #2
    2-3 if x.value=a then put x=b: no #2`,
  'two that created the same key, each the first': `
    0-3 if x.version=0 then put x=a: yes #2
    1-2 if x.create=0 then put x=b: yes #3`,
  'a transaction decided by the first of its comparisons': `
    0-1 put x=a #2
    0-1 put y=b #3
    2-3 if x.value=a & y.value=z then put x=c: yes #4`,
  'one client reads the new value, a later one the old, while the write goes on': `
    0-1 put x=a #2
    2-9 put x=b #3
    3-4 get x: b@3v2c2 #3
    5-6 get x: a@2 #2`,
  'two readers see two concurrent writes in different orders': `
    0-9 put x=a #2
    0-9 put x=b #3
    10-11 get x: a@2 #4
    12-13 get x: b@3 #4`,
  'a write that took effect twice, as the version tells': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 get x: b@4v3c2 #4`,
  'a write that took effect again after it was overwritten': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 get x: b@3v2c2 #3
    6-7 get x: a@4v3c2 #4`,
  'a write of unknown outcome that took effect twice': `
    0- put x=a
    2-3 put x=b #3
    4-5 get x: a@4v3c2 #4`,
  'a write of unknown outcome seen, then unseen': `
    0-1 put x=a #2
    2- put x=b
    3-4 get x: b@3v2c2 #3
    5-6 get x: a@2 #3`,
  'a write of unknown outcome seen before it was asked for': `
    0-1 get x: a@2 #2
    2- put x=a`,
  'a read of a value before it was written': `
    0-1 get x: a@2 #2
    2-3 put x=a #2`,
  'half of a transaction: one of its keys is new, the other old': `
    0-1 put x=a, put y=a #2
    2-5 put x=b, put y=b #3
    3-4 get x, get y: b@3v2c2, a@2 #3`,
  'half of a transaction of unknown outcome': `
    0- put x=b, put y=b
    3-4 get x: b@2 #2
    5-6 get y: none #2`,
  'half of a transaction, seen by two reads one after the other': `
    0-1 put x=a, put y=a #2
    2-9 put x=b, delete y: 1 #3
    3-4 get y: none #3
    5-6 get x: a@2 #3`,
  'both branches of a transaction': `
    0-1 put x=a #2
    2-3 if x.value=a then put x=b else put y=c: yes #3
    4-5 get y: c@3 #3`,
  'a deletion that counts a key that was not there': `
    0-1 delete x: 1 #2`,
  'a deletion that did not find the key that was there': `
    0-1 put x=a #2
    2-3 delete x: 0 #2`,
  'two deletions of one and the same key': `
    0-1 put x=a #2
    2-5 delete x: 1 #3
    3-4 delete x: 1 #4`,
  'a phantom: the key is there again after its deletion': `
    0-1 put x=a #2
    2-3 delete x: 1 #3
    4-5 get x: a@2 #3`,
  'a deletion that was undone while others wrote other keys': `
    0-1 put x=a, put y=a #2
    2-3 delete x: 1 #3
    4-5 put y=b #4
    6-7 get x, get y: a@2, b@4v2c2 #4`,
  'a comparison that sees the tombstone': `
    0-1 put x=a #2
    2-3 delete x: 1 #3
    4-5 if x.version=0 then put x=b: no #3`,
  'a key that came back with the version of its former life': `
    0-1 put x=a #2
    2-3 delete x: 1 #3
    4-5 put x=b #4
    6-7 get x: b@4v2c4 #4`,
  'a serializable read of what never was': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 serializable get x: c@3v2c2 #3`,
  'a serializable read that mixes two states': `
    0-1 put x=a, put y=a #2
    2-3 put x=b, put y=b #3
    4-5 serializable get x, get y: a@2, b@3v2c2 #3`,
  'a serializable read of the future': `
    0-1 put x=a #2
    2-3 serializable get x: b@3v2c2 #3
    4-5 put x=b #3`,
  'a chain of exchanges with a link that is missing': `
    0-9 if x.version=0 then put x=a: yes #2
    0-9 if x.value=a then put x=b: yes #3
    0-9 if x.value=c then put x=d: yes #4`,
  'a circle of exchanges: each needs another one first': `
    0-9 if x.value=a then put x=b: yes #2
    0-9 if x.value=b then put x=c: yes #3
    0-9 if x.value=c then put x=a: yes #4`,
  'write skew: each of two transactions read what the other wrote, as it was before': `
    0-1 put x=a, put y=a #2
    2-9 get x, put y=b: a@2 #3
    2-9 get y, put x=b: a@2 #4`,
  'a long fork: two readers disagree on which of two independent writes came first': `
    0-9 put x=a #2
    0-9 put y=a #3
    1-8 get x, get y: a@2, none #2
    1-8 get x, get y: none, a@3 #3`,
  'a fault on one key among much that is right on others': `
    0-1 put x=a #2
    0-2 put y=a #3
    3-4 get y: a@3 #3
    3-5 put z=a #4
    6-7 get x: a@2 #4
    6-8 delete z: 1 #5
    9-10 get z: a@4 #5
    11-12 get x: a@2 #5`,
};

/** Only the revisions in the answers give it away. */
export const BAD_BY_REVISIONS: Readonly<Record<string, string>> = {
  'a lost update: two counters read the same and both wrote': `
    0-1 put x=a #2
    2-3 get x: a@2 #2
    2-4 get x: a@2 #2
    5-6 if x.mod=2 then put x=b: yes #3
    5-7 if x.mod=2 then put x=c: yes #4`,
  'a key that came back with the creation of its former life': `
    0-1 put x=a #2
    2-3 delete x: 1 #3
    4-5 put x=b #4
    6-7 get x: b@4v1c2 #4`,
  'a linearizable read at an old revision, whose value happens to be right': `
    0-1 put x=a #2
    2-3 put y=b #3
    4-5 get x: a@2 #2`,
  'revisions that fall from one write to the next': `
    0-1 put x=a #5
    2-3 put x=b #4`,
  'two writes with one revision': `
    0-1 put x=a #2
    0-1 put y=b #2`,
  'a modification revision that is not that of the write': `
    0-1 put x=a #2
    2-3 put y=a #3
    4-5 get x: a@3 #3`,
  'a read that names a revision newer than the store is': `
    0-1 put x=a #5
    2-3 get x: a@5 #5
    4-5 put x=b #6
    2-3 get x: a@5 #7`,
  'two reads at one revision that differ, which a write without an answer cannot explain': `
    0-1 put x=a #2
    2- delete x
    3-9 get x: a@2 #2
    3-9 get x: none #2
    3-9 put x=c #3`,
};

// Chooses the broker to which the dashboard connects when there are several control nodes.
import type {Control} from './api';

export class Brokers {
  private urls = new Map<string, string>();  // by node

  /** A gateway relays a session to the leader, so the page need not move there. */
  constructor(private readonly first: string, private readonly isRelayed = false, public current = first) {}

  /** Takes the announcement of the current broker, and returns whether to move to the leader. */
  follow(control: Control): boolean {
    // A session and a secure broker are reached only through a gateway, which has the same port everywhere.
    const {protocol, port} = new URL(this.first);
    // To another node's open broker, this page is another site's unless it knows the cluster's ID.
    this.urls = new Map(control.nodes.map(node =>
      [node.name, this.isRelayed || protocol === 'wss:' ? `${protocol}//${node.host}:${port}` : `ws://${node.host}:${node.page_port}/?cluster=${control.cluster}`]));
    const leader = this.urls.get(control.leader);
    if (this.isRelayed || leader === undefined || control.leader === control.node) return false;
    this.current = leader;
    return true;
  }

  /** Returns whether there is another broker to try after a lost connection. */
  next(): boolean {
    const all = [...new Set([this.first, ...this.urls.values()])];
    this.current = all[(all.indexOf(this.current) + 1) % all.length] ?? this.first;
    return all.length > 1;
  }
}
